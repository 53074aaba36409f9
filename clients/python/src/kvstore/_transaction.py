"""Optimistic transactions, and their retries."""

import inspect
import time
from collections.abc import Callable
from typing import TypeVar

from ._connection import Connection, back_off
from ._errors import ConflictError, KvError, LockLostError
from ._lock import Lock
from ._proto import kv_pb2 as pb
from ._values import Data, Duration, check_of, put_of, to_bytes

T = TypeVar("T")


class Transaction:
    """One run of a transaction's function. Its writes commit together, if no key that it has read has changed."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._reads: dict[bytes, pb.GetResponse] = {}
        self._writes: dict[bytes, pb.Mutation] = {}

    def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        if (written := self._writes.get(to_bytes(key))) is not None:
            return None if written.kind == pb.MUTATION_KIND_DELETE else written.value
        read = self._read(to_bytes(key))
        return read.value if read.found else None

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None) -> None:
        """Sets the key at the commit."""
        self._writes[to_bytes(key)] = put_of(key, value, ttl)

    def delete(self, key: Data) -> None:
        """Deletes the key at the commit."""
        self._writes[to_bytes(key)] = pb.Mutation(kind=pb.MUTATION_KIND_DELETE, key=to_bytes(key))

    def require(self, lock: Lock) -> None:
        """Commits only while the lock is held; otherwise the transaction raises LockLostError."""
        if self._read(lock.name).revision != lock.token:
            raise LockLostError(f"the lock {lock.name!r} has expired or was released")

    def _read(self, key: bytes) -> pb.GetResponse:
        if key not in self._reads:
            self._reads[key] = self._connection.call("Get", pb.GetRequest(key=key), pb.GetResponse)
        return self._reads[key]

    def _commit(self) -> bool:
        if not self._writes and len(self._reads) < 2:
            return True
        checks = [check_of(key, read.revision if read.found else None) for key, read in self._reads.items()]
        request = pb.TransactRequest(mutations=[*checks, *self._writes.values()])
        response = self._connection.call("Transact", request, pb.TransactResponse, once=bool(self._writes))
        return response.outcome == pb.WRITE_OUTCOME_APPLIED


def run(connection: Connection, function: Callable[[Transaction], T]) -> T:
    if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function):
        raise TypeError("a transaction is a plain function: the body of this one would not run before the commit")
    deadline, attempt = time.monotonic() + connection.timeout, 0
    while time.monotonic() < deadline:
        transaction = Transaction(connection)
        try:
            result = function(transaction)
        except Exception as error:
            # The function may have failed on reads from different moments. Then it runs again.
            transaction._writes.clear()
            if isinstance(error, KvError) or transaction._commit():
                raise
        else:
            if transaction._commit():
                return result
        attempt += 1
        time.sleep(back_off(min(attempt, 6)))
    raise ConflictError(f"the transaction conflicted with other writes {attempt} times in {connection.timeout:g} s")
