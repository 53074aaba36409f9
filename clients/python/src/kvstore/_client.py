"""The blocking client, which runs the coroutines of the asyncio client without an event loop."""

import math
import sys
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from typing import Any, Self, TypeVar

from . import aio
from ._batch import WriteBatch
from ._cluster import Site
from ._conflicts import Conflicts
from ._credentials import Tls
from ._lock import Lock, LockAttempt, lost_in_block
from ._proto import kv_pb2 as pb
from ._scan import Scan
from ._transaction import Transaction
from ._values import Batch, Data, Duration, Entry, KeyRange, Page, ReadFrom, to_range, to_seconds
from ._waiting import run_blocking
from ._watch import Watch

T = TypeVar("T")


class Client:
    """A client of one cluster. It is thread-safe, connects on first use, and connects again after a fork.

    Keys and values are bytes; text is encoded as UTF-8. Durations are seconds or timedeltas.

    Args:
        seeds: the client addresses of stores or load balancers, as a list or separated by commas.
            With those of several sites, or a list of Site, it uses the primary, and follows a promotion.
        timeout: the time for each operation, retries included.
        tls: turns TLS on.
        token: the user's token, or a function that returns the current one.
        any_site: uses the cluster of the seeds even if it is a standby, a former primary or a detached copy, whose
            data may be out of date. The client then follows no promotion.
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
        self._operations = aio.Client(seeds, timeout=timeout, tls=tls, token=token, any_site=any_site)
        self._connection = self._operations._connection

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections. Watches end, and operations in progress fail."""
        self._connection.close()

    def get(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bytes | None:
        """Returns the value; None = the key is absent.

        A read from the "nearest" replica is linearizable too, unless `max_staleness` lets it miss recent writes.
        """
        return run_blocking(self._operations.get(key, read_from=read_from, max_staleness=max_staleness))

    def get_entry(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> Entry | None:
        """Returns the value with its revision and TTL; None = the key is absent."""
        return run_blocking(self._operations.get_entry(key, read_from=read_from, max_staleness=max_staleness))

    def get_json(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return run_blocking(self._operations.get_json(key, read_from=read_from, max_staleness=max_staleness))

    def exists(self, key: Data, *, read_from: ReadFrom = "leader", max_staleness: Duration = 0) -> bool:
        """Returns whether the key exists, without transferring its value."""
        return run_blocking(self._operations.exists(key, read_from=read_from, max_staleness=max_staleness))

    def multi_get(
        self, keys: Iterable[Data], *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> list[bytes | None]:
        """Returns the values in the order of the keys. Use a transaction to read them at one point in time."""
        return run_blocking(self._operations.multi_get(keys, read_from=read_from, max_staleness=max_staleness))

    def multi_get_entries(
        self, keys: Iterable[Data], *, read_from: ReadFrom = "leader", max_staleness: Duration = 0
    ) -> list[Entry | None]:
        """Returns the values with their revisions and TTLs, in the order of the keys."""
        return run_blocking(self._operations.multi_get_entries(keys, read_from=read_from, max_staleness=max_staleness))

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> int:
        """Sets the key, and returns its new revision. With `keep_ttl`, only a new key gets `ttl`."""
        return run_blocking(self._operations.put(key, value, ttl=ttl, keep_ttl=keep_ttl))

    def put_json(self, key: Data, document: object, *, ttl: Duration | None = None, keep_ttl: bool = False) -> int:
        """Sets the key to a JSON document, and returns its new revision."""
        return run_blocking(self._operations.put_json(key, document, ttl=ttl, keep_ttl=keep_ttl))

    def compare_and_put(
        self,
        key: Data,
        value: Data,
        *,
        expected: Entry | Data | None,
        ttl: Duration | None = None,
        keep_ttl: bool = False,
    ) -> bool:
        """Sets the key if it still has the entry's revision, has the expected value, or is absent (None)."""
        return run_blocking(self._operations.compare_and_put(key, value, expected=expected, ttl=ttl, keep_ttl=keep_ttl))

    def get_and_put(self, key: Data, value: Data) -> bytes | None:
        """Sets the key, and returns its previous value; None = it was absent."""
        return run_blocking(self._operations.get_and_put(key, value))

    def append(self, key: Data, more: Data) -> int:
        """Appends to the key's value, and returns its new length. The key keeps its TTL."""
        return run_blocking(self._operations.append(key, more))

    def touch(self, key: Data, *, expected: Entry | Data, ttl: Duration) -> bool:
        """Restarts the key's TTL if it still has the entry's revision, or the expected value."""
        return run_blocking(self._operations.touch(key, expected=expected, ttl=ttl))

    def delete(self, key: Data) -> None:
        """Deletes the key. A missing key is not an error."""
        run_blocking(self._operations.delete(key))

    def compare_and_delete(self, key: Data, *, expected: Entry | Data) -> bool:
        """Deletes the key if it still has the entry's revision, or the expected value."""
        return run_blocking(self._operations.compare_and_delete(key, expected=expected))

    def delete_range(self, prefix: Data | KeyRange) -> None:
        """Deletes the keys with a prefix or in a KeyRange, region by region. KeyRange.all() is all keys."""
        run_blocking(self._operations.delete_range(prefix))

    def batch(self, batch: WriteBatch) -> bool:
        """Applies the batch. False = a condition failed, and nothing was written."""
        return run_blocking(self._operations.batch(batch))

    def get_sequence(self, key: Data) -> int:
        """Returns the next number of the key's sequence, without allocating it."""
        return run_blocking(self._operations.get_sequence(key))

    def reset_sequence(self, key: Data, to: int = 0) -> int:
        """Sets the next number of the key's sequence, and returns the previous one. Numbers may repeat."""
        return run_blocking(self._operations.reset_sequence(key, to))

    def scan_page(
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
        return run_blocking(
            self._operations.scan_page(
                prefix, token=token, start=start, end=end, reverse=reverse, limit=limit, keys_only=keys_only
            )
        )

    def add(self, key: Data, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the TTL."""
        return run_blocking(self._operations.add(key, by, ttl=ttl))

    def next_sequence(self, key: Data, count: int = 1) -> range:
        """Allocates the next numbers of the key's sequence, which starts at 0."""
        return run_blocking(self._operations.next_sequence(key, count))

    def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
    ) -> Iterator[Entry]:
        """Yields the keys with a prefix, or from `start` to before `end`. It reads a page at a time."""
        scan = Scan(self._connection, to_range(prefix, start, end), reverse=reverse, limit=limit, keys_only=keys_only)
        while rows := run_blocking(scan.next()):
            yield from rows

    def transact(self, function: Callable[[Transaction], T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        self._connection.check_open()
        with closing(Conflicts(self._connection)) as conflicts:
            while True:
                transaction = Transaction(self._connection, function, conflicts)
                references = sys.getrefcount(transaction)
                try:
                    with transaction._run:
                        result = function(transaction)
                except Exception as error:
                    if run_blocking(transaction._abort(error)):
                        raise
                else:
                    is_shared = sys.getrefcount(transaction) > references
                    if run_blocking(transaction._commit(result, is_shared=is_shared)):
                        return result
                finally:
                    transaction._end()
                run_blocking(conflicts.after_conflict(transaction._failed_key))

    @contextmanager
    def lock(
        self, name: Data, *, ttl: Duration = 10, wait: Duration = math.inf, owner: str | None = None, fair: bool = False
    ) -> Iterator[Lock]:
        """Holds a lock for a `with` block, and renews it. The lock expires one TTL after its holder crashes.

        Callers that pass `fair` get the lock in the order of their arrival.
        Raises LockTimeoutError after `wait`, and LockLostError at the end of the block if the lock was lost.
        """
        attempt = LockAttempt(self._connection, name, ttl=ttl, wait=wait, owner=owner)
        lease = run_blocking(attempt.acquire(fair=fair))
        try:
            yield Lock(lease)
        finally:
            was_held = run_blocking(lease.release())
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
    ) -> Generator[Batch, None, None]:
        """Yields the rows of a range and then its changes, through outages. It starts with the first iteration.

        With `from_now`, every write that begins after the first batch with `is_current` is delivered.
        Raises UnavailableError if no store responds within `duration` or, without a cursor, the client's timeout.
        """
        request = pb.WatchRequest(cursor=cursor, from_now=from_now, keys_only=keys_only)
        request.start_key, request.end_key = to_range(prefix, start, end)
        with closing(Watch(self._connection, request, to_seconds(duration))) as watch:
            while batch := run_blocking(watch.next()):
                yield batch
