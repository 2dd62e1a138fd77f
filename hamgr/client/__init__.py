"""Asks and controls a hamgr cluster from Python. docs/python.md lists the names that stay in later versions."""

from hamgr.client.blocking import Client
from hamgr.client.calls import AsyncClient
from hamgr.client.errors import (
    CertificateError,
    ClientError,
    LoginError,
    NotAllowed,
    NotAnswering,
    NotRunning,
    OutcomeUnknown,
    Refused,
)
from hamgr.client.journal import Journal
from hamgr.client.logins import known_clusters
from hamgr.client.values import Event, Explanation
from hamgr.client.words import advice, first_line, is_well, waits
from hamgr.core.cluster import GroupState
from hamgr.core.status import Status

__all__ = [
    "AsyncClient",
    "CertificateError",
    "Client",
    "ClientError",
    "Event",
    "Explanation",
    "GroupState",
    "Journal",
    "LoginError",
    "NotAllowed",
    "NotAnswering",
    "NotRunning",
    "OutcomeUnknown",
    "Refused",
    "Status",
    "advice",
    "first_line",
    "is_well",
    "known_clusters",
    "waits",
]
