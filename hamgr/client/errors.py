"""The errors of a client, by what the caller can do. Each text is the one that the command line prints."""


class ClientError(Exception):
    """Any of them."""


class LoginError(ClientError):
    """The cluster or node is not known here, or its files have a mistake. Nothing was sent."""


class CertificateError(ClientError):
    """A certificate is missing, expired or foreign. Nothing was changed."""


class NotAllowed(ClientError):
    """The certificate's role is too low. Nothing was changed."""


class Refused(ClientError):
    """The cluster refused the request, or could not finish it."""


class NotAnswering(ClientError):
    """No daemon answers. Nothing was changed, so the caller may try again."""


class NotRunning(NotAnswering):
    """No daemon runs on this machine."""


class OutcomeUnknown(ClientError):
    """A change was sent, and its answer was lost. This is no NotAnswering: a loop that retries must not catch it."""
