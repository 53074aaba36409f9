"""The errors that the package raises."""


class KvError(Exception):
    """The base of all errors. Only after InDoubtError may a write have taken effect."""

    kind: str | None = None
    """The kind of error with which a store has finally rejected the request, such as "disk_full" or "corrupt"."""


class InvalidRequestError(KvError):
    """The input is wrong or over a limit, or the cluster needs an upgrade for it."""


class AccessDeniedError(KvError):
    """The credentials are missing or wrong, or the user lacks a right."""


class ReadOnlyError(AccessDeniedError):
    """The cluster is a standby, the old primary of a switchover, or in maintenance. Nothing was written."""


class WrongValueError(KvError):
    """The key's value does not allow the operation, as when adding to text."""


class UnavailableError(KvError):
    """The cluster did not serve the request within the timeout. Nothing was written."""


class InDoubtError(KvError):
    """The write may have taken effect, or still may."""


class BatchError(InDoubtError):
    """A large batch failed after its first `applied` mutations. The cause says whether the next part is in doubt."""

    applied = 0


class ResultDroppedError(InDoubtError):
    """A get_and_put took effect, but its response was lost together with the previous value."""


class ConflictError(KvError):
    """A transaction conflicted with other writes until the timeout. Nothing was written."""


class LockTimeoutError(KvError):
    """The lock was still held when the wait ended."""


class LockLostError(KvError):
    """The lock has expired, and another caller may hold it."""


class ClaimLostError(KvError):
    """The job is completed already, or its claim has expired. Nothing was written."""


class ViewLostError(KvError):
    """No store has a part of the view any more. Open another one."""
