"""The client for asyncio. Results, errors and Tls are those of `kvstore`."""

import inspect
import math
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from types import MethodType
from typing import TYPE_CHECKING, Self, TypeVar

from ._connection import Connection
from ._credentials import Tls, TokenSource
from ._lock import Lock, LockAttempt, lost_in_block
from ._proto import kv_pb2 as pb
from ._scan import KEYS_PER_CALL, Scan
from ._transaction import BaseTransaction, Conflicts, checked_lock
from ._unawaited import noting
from ._values import (
    Batch,
    Data,
    Duration,
    Entry,
    KeyRange,
    check_of,
    put_of,
    to_bytes,
    to_entry,
    to_number,
    to_range,
    to_seconds,
    to_ttl_ms,
)
from ._watch import Watch

__all__ = ["Batches", "Client", "Transaction"]

T = TypeVar("T")


class Transaction(BaseTransaction):
    """One run of a transaction's function. Await `get`, `scan` and `require`; `put` and `delete` buffer a write."""

    if not TYPE_CHECKING:  # A type checker would accept every attribute name.

        def __getattribute__(self, name: str) -> object:
            """An `async def` runs no code until it is awaited, so it cannot note its own call."""
            found = super().__getattribute__(name)
            is_read = name in ("get", "scan") and type(found) is MethodType
            return noting(found, self._reads_to_await) if is_read else found

    async def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        return await self._get(key)

    async def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
    ) -> list[Entry]:
        """Returns the rows of a range, with this transaction's own writes. It commits only if they are still all."""
        return await self._scan(to_range(prefix, start, end), reverse=reverse, limit=limit, keys_only=keys_only)

    def require(self, lock: Lock) -> Awaitable[None]:
        """Commits only while the lock is held; otherwise the transaction raises LockLostError."""
        self._required.append(checked_lock(lock))
        return self._require(lock)


class Batches(AsyncIterator[Batch]):
    """A watch. Unlike an asynchronous generator, it goes on after a wait for it was cancelled or has timed out."""

    def __init__(self, start: Callable[[], Watch]) -> None:
        self._start = start
        self._watch: Watch | None = None
        self._is_closed = False

    def __del__(self) -> None:
        self._close()

    async def __anext__(self) -> Batch:
        self._watch = self._watch or self._start()
        if self._is_closed or (batch := await self._watch.next()) is None:
            self._close()
            raise StopAsyncIteration
        return batch

    async def aclose(self) -> None:
        """Ends the watch."""
        self._close()

    def _close(self) -> None:
        self._is_closed = True
        if self._watch is not None:
            self._watch.close()


class Client:
    """A client of one cluster, with the arguments and methods of `kvstore.Client`. Any event loop can use it.

    A cancelled write takes effect once or not at all. A cancelled task releases its lock and its place in a queue.
    """

    def __init__(
        self,
        seeds: str | Sequence[str],
        *,
        timeout: Duration = 10,
        tls: Tls | None = None,
        token: str | Callable[[], str] | None = None,
    ) -> None:
        if seeds is None:
            raise TypeError("seeds are addresses such as 10.0.0.1:7400, not None")
        addresses = seeds.replace(",", " ").split() if isinstance(seeds, str) else list(seeds)
        self._connection = Connection(addresses, to_seconds(timeout), tls, TokenSource(token))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Watches end, and operations in progress fail."""
        self._connection.close()

    async def get(self, key: Data) -> bytes | None:
        """Returns the value; None = the key is absent."""
        entry = await self.get_entry(key)
        return entry.value if entry else None

    async def get_entry(self, key: Data) -> Entry | None:
        """Returns the value with its revision and TTL; None = the key is absent."""
        read = await self._connection.read(to_bytes(key))
        return to_entry(to_bytes(key), read) if read.found else None

    async def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys. Use a transaction to read them at one point in time."""
        if isinstance(keys, str):
            raise TypeError("multi_get takes a list of keys")
        wanted, values = list(map(to_bytes, keys)), list[bytes | None]()
        while rest := wanted[len(values) : len(values) + KEYS_PER_CALL]:
            response = await self._connection.call("MultiGet", pb.MultiGetRequest(keys=rest), pb.MultiGetResponse)
            values += (read.value if read.found else None for read in response.results)
        return values

    async def put(self, key: Data, value: Data, *, ttl: Duration | None = None) -> int:
        """Sets the key, and returns its new revision."""
        response = await self._connection.write(put_of(key, value, ttl))
        return response.revision

    async def compare_and_put(
        self, key: Data, value: Data, *, expected: Entry | Data | None, ttl: Duration | None = None
    ) -> bool:
        """Sets the key if it still has the entry's revision, has the expected value, or is absent (None)."""
        if isinstance(expected, Entry):
            check = check_of(key, expected.revision)
        else:
            check = check_of(key, None if expected is None else to_bytes(expected))
        response = await self._connection.write(check, put_of(key, value, ttl))
        return response.outcome == pb.WRITE_OUTCOME_APPLIED

    async def delete(self, key: Data) -> None:
        """Deletes the key. A missing key is not an error."""
        await self._connection.write(pb.Mutation(kind=pb.MUTATION_KIND_DELETE, key=to_bytes(key)))

    async def add(self, key: Data, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the TTL."""
        add = pb.Mutation(kind=pb.MUTATION_KIND_ADD, key=to_bytes(key), number=to_number(by), ttl_ms=to_ttl_ms(ttl))
        response = await self._connection.write(add)
        return int(response.results[0].value)

    async def next_sequence(self, key: Data, count: int = 1) -> range:
        """Allocates the next numbers of the key's sequence, which starts at 0."""
        taken = await self._connection.write(
            pb.Mutation(kind=pb.MUTATION_KIND_SEQUENCE, key=to_bytes(key), number=to_number(count))
        )
        return range(taken.results[0].start, taken.results[0].start + count)

    async def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
    ) -> AsyncIterator[Entry]:
        """Yields the keys with a prefix, or from `start` to before `end`. It reads a page at a time."""
        scan = Scan(self._connection, to_range(prefix, start, end), reverse=reverse, limit=limit, keys_only=keys_only)
        while rows := await scan.next():
            for row in rows:
                yield row

    async def transact(self, function: Callable[[Transaction], Awaitable[T] | T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        self._connection.check_open()
        conflicts = Conflicts(self._connection)
        while True:
            transaction = Transaction(self._connection, function)
            references = sys.getrefcount(transaction)
            try:
                with transaction._run:
                    returned = function(transaction)
                    result: T = await returned if inspect.isawaitable(returned) else returned
            except Exception as error:
                if await transaction._abort(error):
                    raise
            else:
                is_shared = sys.getrefcount(transaction) > references
                if await transaction._commit(result, is_shared=is_shared):
                    return result
            finally:
                transaction._end()
            await conflicts.pause()

    @asynccontextmanager
    async def lock(
        self, name: Data, *, ttl: Duration = 10, wait: Duration = math.inf, owner: str | None = None, fair: bool = False
    ) -> AsyncIterator[Lock]:
        """Holds a lock for an `async with` block, and renews it. The lock expires one TTL after its holder crashes.

        Callers that pass `fair` get the lock in the order of their arrival.
        Raises LockTimeoutError after `wait`, and LockLostError at the end of the block if the lock was lost.
        """
        attempt = LockAttempt(self._connection, name, ttl=ttl, wait=wait, owner=owner)
        lease = await attempt.acquire(fair=fair)
        try:
            yield Lock(lease)
        finally:
            was_held = await lease.release()
        if not was_held:
            raise lost_in_block(lease)

    def watch(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        cursor: str | None = None,
        from_now: bool = False,
        keys_only: bool = False,
        duration: Duration = math.inf,
    ) -> Batches:
        """Yields the rows of a range and then its changes, through outages. It starts with the first iteration.

        With `from_now`, every write that begins after the first batch with `is_current` is delivered.
        Raises UnavailableError if no store responds within `duration` or, without a cursor, the client's timeout.
        """
        request = pb.WatchRequest(cursor=cursor, from_now=from_now, keys_only=keys_only)
        request.start_key, request.end_key = to_range(prefix, start, end)
        seconds = to_seconds(duration)
        return Batches(lambda: Watch(self._connection, request, seconds))
