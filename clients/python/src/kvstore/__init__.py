"""The Python client of KvStore."""

from . import aio, queues, tuples
from ._batch import WriteBatch
from ._client import Client
from ._cluster import Site
from ._credentials import Tls
from ._errors import (
    AccessDeniedError,
    BatchError,
    ClaimLostError,
    ConflictError,
    InDoubtError,
    InvalidRequestError,
    KvError,
    LockLostError,
    LockTimeoutError,
    ReadOnlyError,
    ResultDroppedError,
    UnavailableError,
    WrongValueError,
)
from ._lock import Lock
from ._transaction import Transaction
from ._values import Batch, Change, Entry, KeyRange, Page

__all__ = [
    "AccessDeniedError",
    "Batch",
    "BatchError",
    "Change",
    "ClaimLostError",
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
    "Page",
    "ReadOnlyError",
    "ResultDroppedError",
    "Site",
    "Tls",
    "Transaction",
    "UnavailableError",
    "WriteBatch",
    "WrongValueError",
    "aio",
    "queues",
    "tuples",
]
