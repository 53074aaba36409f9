"""The Python client of KvStore."""

from . import aio, queues, tuples
from ._batch import WriteBatch
from ._client import Client, Transaction, View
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
    ViewLostError,
    WrongValueError,
)
from ._lock import Lock
from ._seeds import Site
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
    "View",
    "ViewLostError",
    "WriteBatch",
    "WrongValueError",
    "aio",
    "queues",
    "tuples",
]
