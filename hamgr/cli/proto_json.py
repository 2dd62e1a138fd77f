"""A protobuf message as the values that `--json` prints."""

from collections.abc import Mapping, Sequence
from typing import Any

from google.protobuf.message import Message


def plain(message: Message) -> dict[str, Any]:
    """All fields by name; None for those that are not known. (protobuf's own JSON writes large integers as texts.)"""
    shown: dict[str, Any] = {}
    for field in message.DESCRIPTOR.fields:
        value = getattr(message, field.name)
        if field.has_presence and not message.HasField(field.name):
            shown[field.name] = None
        elif isinstance(value, Message):
            shown[field.name] = plain(value)
        elif isinstance(value, Mapping):
            shown[field.name] = dict(value)
        elif isinstance(value, Sequence) and not isinstance(value, str):
            shown[field.name] = [plain(item) if isinstance(item, Message) else item for item in value]
        else:
            shown[field.name] = value
    return shown
