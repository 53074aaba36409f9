"""The Python client of KvStore."""

from . import aio, tuples
from ._client import Client
from ._credentials import Tls
from ._errors import (
    AccessDeniedError,
    ConflictError,
    InDoubtError,
    InvalidRequestError,
    KvError,
    LockLostError,
    LockTimeoutError,
    ReadOnlyError,
    UnavailableError,
    WrongValueError,
)
from ._lock import Lock
from ._transaction import Transaction
from ._values import Batch, Change, Entry, KeyRange

__all__ = [
    "AccessDeniedError",
    "Batch",
    "Change",
    "Client",
    "ConflictError",
    "Entry",
    "InDoubtError",
    "InvalidRequestError",
    "KeyRange",
    "KvError",
    "Lock",
    "LockLostError",
    "LockTimeoutError",
    "ReadOnlyError",
    "Tls",
    "Transaction",
    "UnavailableError",
    "WrongValueError",
    "aio",
    "tuples",
]
