"""The Python client of KvStore."""

from . import aio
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
    UnavailableError,
    WrongValueError,
)
from ._lock import Lock
from ._transaction import Transaction
from ._values import Batch, Change, Entry

__all__ = [
    "AccessDeniedError",
    "Batch",
    "Change",
    "Client",
    "ConflictError",
    "Entry",
    "InDoubtError",
    "InvalidRequestError",
    "KvError",
    "Lock",
    "LockLostError",
    "LockTimeoutError",
    "Tls",
    "Transaction",
    "UnavailableError",
    "WrongValueError",
    "aio",
]
