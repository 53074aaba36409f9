"""The client for asyncio. Results, errors and Tls are those of `kvstore`."""

import inspect
import math
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager, closing
from types import MethodType
from typing import TYPE_CHECKING, Any, Self, TypeVar, overload

from ._batch import WriteBatch, send_batch
from ._cluster import Site, open_sites
from ._conflicts import Conflicts
from ._connection import Connection
from ._credentials import Tls
from ._errors import ResultDroppedError
from ._lock import Lock, LockAttempt, lost_in_block
from ._proto import kv_pb2 as pb
from ._scan import Scan, read_many, read_page
from ._transaction import BaseTransaction, checked_lock
from ._unawaited import noting
from ._values import (
    Batch,
    Data,
    Duration,
    Entry,
    KeyRange,
    Page,
    ReadFrom,
    condition_of,
    delete_of,
    from_json,
    put_of,
    to_bytes,
    to_deleted_range,
    to_entry,
    to_json,
    to_number,
    to_range,
    to_seconds,
    to_ttl_ms,
)
from ._watch import Watch

__all__ = ["Batches", "Client", "Transaction"]

T = TypeVar("T")


class Transaction(BaseTransaction):
    """One run of a transaction's function. Await its reads and `require`; its writes are buffered."""

    if not TYPE_CHECKING:  # A type checker would accept every attribute name.

        def __getattribute__(self, name: str) -> object:
            """An `async def` runs no code until it is awaited, so it cannot note its own call."""
            found = super().__getattribute__(name)
            is_read = name in ("get", "get_json", "peek", "scan") and type(found) is MethodType
            return noting(found, self._reads_to_await) if is_read else found

    async def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        return await self._get(key)

    async def get_json(self, key: Data) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json(await self._get(key))

    async def peek(self, key: Data) -> bytes | None:
        """Returns the value without checking it at the commit, so a later change causes no conflict."""
        return await self._get(key, is_checked=False)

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
        seeds: str | Sequence[str] | Sequence[Site],
        *,
        timeout: Duration = 10,
        tls: Tls | None = None,
        token: str | Callable[[], str] | None = None,
        any_site: bool = False,
    ) -> None:
        self._connection = Connection(open_sites(seeds, tls, token), to_seconds(timeout), any_site=any_site)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Watches end, and operations in progress fail."""
        self._connection.close()

    async def get(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bytes | None:
        """Returns the value; None = the key is absent.

        A read from the "nearest" replica is linearizable too, unless `max_staleness` lets it miss recent writes.
        """
        if (read_from, max_staleness) == ("leader", 0):
            read = await self._connection.read(to_bytes(key))
            return read.value if read.found else None
        entry = await self.get_entry(key, read_from=read_from, max_staleness=max_staleness)
        return entry.value if entry else None

    async def get_entry(
        self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> Entry | None:
        """Returns the value with its revision and TTL; None = the key is absent."""
        if (read_from, max_staleness) != ("leader", 0):
            return (await self.multi_get_entries([key], read_from=read_from, max_staleness=max_staleness))[0]
        read = await self._connection.read(to_bytes(key))
        return to_entry(to_bytes(key), read) if read.found else None

    async def get_json(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json(await self.get(key, read_from=read_from, max_staleness=max_staleness))

    async def exists(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bool:
        """Returns whether the key exists, without transferring its value."""
        entries = await read_many(self._connection, [key], read_from, max_staleness, exists_only=True)
        return entries[0] is not None

    async def multi_get(
        self, keys: Iterable[Data], *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> list[bytes | None]:
        """Returns the values in the order of the keys. Use a transaction to read them at one point in time."""
        entries = await self.multi_get_entries(keys, read_from=read_from, max_staleness=max_staleness)
        return [entry.value if entry else None for entry in entries]

    async def multi_get_entries(
        self, keys: Iterable[Data], *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> list[Entry | None]:
        """Returns the values with their revisions and TTLs, in the order of the keys."""
        return await read_many(self._connection, keys, read_from, max_staleness)

    async def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> int:
        """Sets the key, and returns its new revision. With `keep_ttl`, only a new key gets `ttl`."""
        response = await self._connection.write(put_of(key, value, ttl, keep_ttl))
        return response.revision

    async def put_json(
        self, key: Data, document: object, *, ttl: Duration | None = None, keep_ttl: bool = False
    ) -> int:
        """Sets the key to a JSON document, and returns its new revision."""
        return await self.put(key, to_json(document), ttl=ttl, keep_ttl=keep_ttl)

    async def compare_and_put(
        self,
        key: Data,
        value: Data,
        *,
        expected: Entry | Data | None,
        ttl: Duration | None = None,
        keep_ttl: bool = False,
    ) -> bool:
        """Sets the key if it still has the entry's revision, has the expected value, or is absent (None)."""
        response = await self._connection.write(condition_of(key, expected), put_of(key, value, ttl, keep_ttl))
        return response.outcome == pb.WRITE_OUTCOME_APPLIED

    async def get_and_put(self, key: Data, value: Data) -> bytes | None:
        """Sets the key, and returns its previous value; None = it was absent."""
        swap = pb.Mutation(kind=pb.MUTATION_KIND_GET_AND_PUT, key=to_bytes(key), value=to_bytes(value))
        response = await self._connection.write(swap)
        if response.results_dropped or response.results[0].value_dropped:
            raise ResultDroppedError("the key was set, but its previous value is lost")
        return response.results[0].value if response.results[0].found else None

    async def append(self, key: Data, more: Data) -> int:
        """Appends to the key's value, and returns its new length. The key keeps its TTL."""
        append = pb.Mutation(kind=pb.MUTATION_KIND_APPEND, key=to_bytes(key), value=to_bytes(more))
        response = await self._connection.write(append)
        return response.results[0].start

    async def touch(self, key: Data, *, expected: Entry | Data, ttl: Duration) -> bool:
        """Restarts the key's TTL if it still has the entry's revision, or the expected value."""
        touch = condition_of(key, expected)
        touch.kind = pb.MUTATION_KIND_TOUCH
        touch.ttl_ms = to_ttl_ms(to_seconds(ttl))
        response = await self._connection.write(touch)
        return response.outcome == pb.WRITE_OUTCOME_APPLIED

    async def delete(self, key: Data) -> None:
        """Deletes the key. A missing key is not an error."""
        await self._connection.write(delete_of(key))

    async def compare_and_delete(self, key: Data, *, expected: Entry | Data) -> bool:
        """Deletes the key if it still has the entry's revision, or the expected value."""
        delete = condition_of(key, expected)
        delete.kind = pb.MUTATION_KIND_COMPARE_AND_DELETE
        response = await self._connection.write(delete)
        return response.outcome == pb.WRITE_OUTCOME_APPLIED

    async def delete_range(self, prefix: Data | KeyRange) -> None:
        """Deletes the keys with a prefix or in a KeyRange, region by region. KeyRange.all() is all keys."""
        await self._connection.delete_range(*to_deleted_range(prefix))

    async def batch(self, batch: WriteBatch) -> bool:
        """Applies the batch. False = a condition failed, and nothing was written."""
        return await send_batch(self._connection, batch)

    async def get_sequence(self, key: Data) -> int:
        """Returns the next number of the key's sequence, without allocating it."""
        return (await self.next_sequence(key, 0)).start

    async def reset_sequence(self, key: Data, to: int = 0) -> int:
        """Sets the next number of the key's sequence, and returns the previous one. Numbers may repeat."""
        reset = pb.Mutation(kind=pb.MUTATION_KIND_SEQUENCE_RESET, key=to_bytes(key), number=to_number(to))
        response = await self._connection.write(reset)
        return response.results[0].start

    async def scan_page(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        token: str | None = None,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int = 100,
        keys_only: bool = False,
    ) -> Page:
        """Returns up to `limit` rows that follow the token of the previous page."""
        bounds = to_range(prefix, start, end)
        return await read_page(self._connection, bounds, token, reverse=reverse, limit=limit, keys_only=keys_only)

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

    @overload
    async def transact(self, function: Callable[[Transaction], Awaitable[T]]) -> T: ...

    @overload
    async def transact(self, function: Callable[[Transaction], T]) -> T: ...

    async def transact(self, function: Callable[[Transaction], Awaitable[T] | T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        self._connection.check_open()
        with closing(Conflicts(self._connection)) as conflicts:
            while True:
                transaction = Transaction(self._connection, function, conflicts)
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
                await conflicts.after_conflict(transaction._failed_key)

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
