"""The client for asyncio. Results, errors and Tls are those of `kvstore`."""

import inspect
import math
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import asynccontextmanager, closing
from types import MethodType
from typing import TYPE_CHECKING, Any, Self, TypeVar, overload
from urllib.parse import urlencode

from ._batch import WriteBatch, send_batch
from ._credentials import Tls
from ._errors import InvalidRequestError, ResultDroppedError
from ._http import Message
from ._lock import Holder, Lock
from ._scan import Scan, count_keys, multi_get, staleness_field, to_keys
from ._seeds import Seeds, Token, open_sites
from ._session import BATCH, Session
from ._transaction import BaseTransaction, Runs, checked_lock
from ._unawaited import noting
from ._values import (
    Batch,
    Data,
    Duration,
    Entry,
    KeyRange,
    Page,
    ReadFrom,
    Write,
    bytes_in,
    condition_of,
    field_of,
    from_json,
    list_of,
    to_bytes,
    to_deleted_range,
    to_entry,
    to_json,
    to_number,
    to_range,
    to_seconds,
    to_ttl_ms,
)
from ._view import OpenView
from ._watch import Watch

__all__ = ["Batches", "Client", "Transaction", "View"]


T = TypeVar("T")
K = TypeVar("K", bound=Data)


class Transaction(BaseTransaction):
    """One run of a transaction's function. Await its reads and `require`; its writes are buffered."""

    if not TYPE_CHECKING:  # A type checker would accept every attribute name.

        def __getattribute__(self, name: str) -> object:
            """An `async def` runs no code until it is awaited, so it cannot note its own call."""
            found = super().__getattribute__(name)
            is_read = name in ("get", "get_json", "multi_get", "peek", "scan") and type(found) is MethodType
            return noting(found, self._reads_to_await) if is_read else found

    async def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        return (await self._get([key]))[0]

    async def get_json(self, key: Data) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json((await self._get([key]))[0])

    async def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys, as `get` would, in one round trip."""
        return await self._get(keys)

    async def peek(self, key: Data) -> bytes | None:
        """Returns the value without checking it at the commit, so a later change causes no conflict."""
        return await self._peek(key)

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


class View:
    """A snapshot read of a range. A watch that is given `cursor` delivers the changes after it."""

    def __init__(self, view: OpenView) -> None:
        self.cursor = view.cursor
        self._view = view

    async def get(self, key: Data) -> bytes | None:
        """Returns the value as it was when the view was opened; None = the key was absent."""
        return (await self._view.multi_get([key]))[0]

    async def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys."""
        return await self._view.multi_get(keys)

    async def scan(
        self, prefix: Data | KeyRange | None = b"", *, start: Data = b"", end: Data = b""
    ) -> AsyncIterator[Entry]:
        """Yields the view's keys with a prefix, or from `start` to before `end`."""
        scan = self._view.new_scan(prefix, start, end)
        while rows := await self._view.next(scan):
            for row in rows:
                yield row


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
        seeds: Seeds,
        *,
        timeout: Duration = 10,
        tls: Tls | None = None,
        token: Token = None,
        any_site: bool = False,
    ) -> None:
        self._session = Session(open_sites(seeds, tls, token), to_seconds(timeout), any_site=any_site)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. Watches end, and operations in progress fail."""
        self._session.close()

    async def get(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bytes | None:
        """Returns the value; None = the key is absent.

        A read from the "nearest" replica is linearizable too, unless `max_staleness` lets it miss recent writes.
        """
        read = await self._get(key, read_from, max_staleness)
        return None if read["row"] is None else bytes(read["bytes"])

    async def get_entry(
        self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> Entry | None:
        """Returns the value with its revision and TTL; None = the key is absent."""
        read = await self._get(key, read_from, max_staleness)
        return to_entry(to_bytes(key), read["row"], read["bytes"])

    async def get_json(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json(await self.get(key, read_from=read_from, max_staleness=max_staleness))

    async def exists(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bool:
        """Returns whether the key exists, without transferring its value."""
        return (await self._get(key, read_from, max_staleness, b',"exists_only":true'))["row"] is not None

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
        return await multi_get(self._session, to_keys(keys), staleness_field(read_from, max_staleness))

    async def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> int:
        """Sets the key, and returns its new revision. With `keep_ttl`, only a new key gets `ttl`."""
        return int((await self._session.write(Write.put(key, value, ttl, keep_ttl)))["revision"])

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
        return await self._write_if(Write.put(key, value, ttl, keep_ttl), expected)

    async def get_and_put(self, key: Data, value: Data) -> bytes | None:
        """Sets the key, and returns its previous value; None = it was absent."""
        swap = Write(b"get_and_put", to_bytes(key), to_bytes(value))
        previous = (await self._session.write(swap)).get("previous", {})
        if previous is not None and "value" not in previous:
            raise ResultDroppedError("the key was set, but its previous value is lost")
        return previous and bytes_in(previous, "value")

    async def append(self, key: Data, more: Data) -> int:
        """Appends to the key's value, and returns its new length. The key keeps its TTL."""
        return await self._write_for_number(Write(b"append", to_bytes(key), to_bytes(more)))

    async def touch(self, key: Data, *, expected: Entry | Data, ttl: Duration) -> bool:
        """Restarts the key's TTL if it still has the entry's revision, or the expected value."""
        return await self._write_if(Write(b"touch", to_bytes(key), ttl_ms=to_ttl_ms(to_seconds(ttl))), expected)

    async def delete(self, key: Data) -> None:
        """Deletes the key. A missing key is not an error."""
        await self._session.write(Write(b"delete", to_bytes(key)))

    async def compare_and_delete(self, key: Data, *, expected: Entry | Data) -> bool:
        """Deletes the key if it still has the entry's revision, or the expected value."""
        if expected is None:
            raise InvalidRequestError("a key that is expected to be absent cannot be deleted")
        return await self._write_if(Write(b"delete", to_bytes(key)), expected)

    async def delete_range(self, prefix: Data | KeyRange) -> None:
        """Deletes the keys with a prefix or in a KeyRange, region by region. KeyRange.all() is all keys."""
        bounds = {name: key for name, key in to_deleted_range(prefix)._asdict().items() if key}
        await self._session.write_unrepeated(f"DELETE /v1/range?{urlencode(bounds or {'all': 'true'})}&", b"")

    async def multi_put(
        self, rows: Mapping[K, Data] | Iterable[tuple[Data, Data]], *, ttl: Duration | None = None
    ) -> None:
        """Sets up to 10,000 keys. It is faster than `batch`, but not atomic: after InDoubtError, any may be set."""
        pairs = list(rows.items() if isinstance(rows, Mapping) else rows)
        if any(isinstance(pair, str | bytes | bytearray | memoryview) for pair in pairs):
            raise TypeError("give a mapping, or pairs of key and value")
        keys = list_of(b"key", [to_bytes(key) for key, _ in pairs])
        values = list_of(b"value", [to_bytes(value) for _, value in pairs])
        more = b"" if ttl is None else b',"ttl_ms":%d' % to_ttl_ms(ttl)
        await self._session.write_unrepeated("POST /v1/multi-put?", b"{%b,%b%b}" % (keys, values, more))

    async def multi_delete(self, keys: Iterable[Data]) -> None:
        """Deletes up to 10,000 keys. It is not atomic: after InDoubtError, any of them may be deleted."""
        await self._session.write_unrepeated("POST /v1/multi-delete?", b"{%b}" % list_of(b"key", to_keys(keys)))

    async def count(self, prefix: Data | KeyRange | None = b"", *, start: Data = b"", end: Data = b"") -> int:
        """Counts the keys with a prefix, or from `start` to before `end`, in the stores. It is no snapshot."""
        return await count_keys(self._session, to_range(prefix, start, end))

    async def batch(self, batch: WriteBatch) -> bool:
        """Applies the batch. False = a condition failed, and nothing was written."""
        return await send_batch(self._session, batch)

    async def get_sequence(self, key: Data) -> int:
        """Returns the next number of the key's sequence, without allocating it."""
        return (await self.next_sequence(key, 0)).start

    async def reset_sequence(self, key: Data, to: int = 0) -> int:
        """Sets the next number of the key's sequence, and returns the previous one. Numbers may repeat."""
        return await self._write_for_number(Write(b"reset_sequence", to_bytes(key)), b',"to":%d' % to_number(to))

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
        delimiter: Data = b"",
    ) -> Page:
        """Returns up to `limit` rows that follow the token of the previous page."""
        if to_number(limit) < 1:
            raise InvalidRequestError(f"a page has 1 row or more, not {limit}")
        flags = {"reverse": reverse, "keys_only": keys_only, "look_ahead": True}
        scan = Scan(self._session, prefix, start, end, delimiter, limit, **flags)
        scan.token, rows = token, list[Entry]()
        while more := await scan.next():
            rows += more
        return Page(rows, scan.token)

    async def add(self, key: Data, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the TTL."""
        return await self._write_for_number(Write(b"add", to_bytes(key), by=to_number(by), ttl_ms=to_ttl_ms(ttl)))

    async def next_sequence(self, key: Data, count: int = 1) -> range:
        """Allocates the next numbers of the key's sequence, which starts at 0."""
        first = await self._write_for_number(Write(b"sequence", to_bytes(key)), b',"count":%d' % to_number(count))
        return range(first, first + count)

    async def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        delimiter: Data = b"",
    ) -> AsyncIterator[Entry]:
        """Yields the keys with a prefix, or from `start` to before `end`. It is no snapshot.

        With a delimiter, each deeper level below the prefix is one row, whose revision is 0.
        """
        scan = Scan(self._session, prefix, start, end, delimiter, limit, reverse=reverse, keys_only=keys_only)
        with closing(scan):
            while rows := await scan.next():
                for row in rows:
                    yield row

    @asynccontextmanager
    async def view(
        self, prefix: Data | KeyRange | None = b"", *, start: Data = b"", end: Data = b""
    ) -> AsyncIterator[View]:
        """Opens a snapshot read of a range for an `async with` block. Writes to it pause while it opens."""
        view = await OpenView.open(self._session, to_range(prefix, start, end))
        try:
            yield View(view)
        finally:
            await view.close()

    @overload
    async def transact(self, function: Callable[[Transaction], Awaitable[T]]) -> T: ...

    @overload
    async def transact(self, function: Callable[[Transaction], T]) -> T: ...

    async def transact(self, function: Callable[[Transaction], Awaitable[T] | T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        with closing(Runs(self._session, function)) as runs:
            while True:
                transaction = Transaction(self._session, runs)
                references = sys.getrefcount(transaction)
                try:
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
                    transaction._has_ended = True
                await runs.after_conflict()

    @asynccontextmanager
    async def lock(
        self, name: Data, *, ttl: Duration = 10, wait: Duration = math.inf, owner: str | None = None, fair: bool = False
    ) -> AsyncIterator[Lock]:
        """Holds a lock for an `async with` block, and renews it. The lock expires one TTL after its holder crashes.

        Callers that pass `fair` get the lock in the order of their arrival.
        Raises LockTimeoutError after `wait`, and LockLostError at the end of the block if the lock was lost.
        """
        holder = Holder(self._session, name, ttl, wait, owner, fair)
        lock = await holder.acquire()
        try:
            yield lock
        finally:
            was_held = await holder.release(lock)
        if not was_held:
            raise lock._lost("was lost before the block ended")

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
        bounds, seconds = to_range(prefix, start, end), to_seconds(duration)
        return Batches(lambda: Watch(self._session, bounds, cursor, seconds, from_now=from_now, keys_only=keys_only))

    async def _get(self, key: Data, read_from: ReadFrom, staleness: Duration, more: bytes = b"") -> Message:
        if (read_from, staleness) != ("leader", 0):
            more += staleness_field(read_from, staleness)
        return await self._session.call(BATCH, b'{"op":"get",%b%b' % (field_of(b"key", key), more))

    async def _write_if(self, write: Write, expected: Entry | Data | None) -> bool:
        return bool((await self._session.write(write, b',"if":{%b}' % condition_of(expected)))["applied"])

    async def _write_for_number(self, write: Write, more: bytes = b"") -> int:
        return int((await self._session.write(write, more))["number"])
