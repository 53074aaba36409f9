"""The blocking client, which runs the coroutines of the asyncio client without an event loop."""

import math
import sys
from collections.abc import Callable, Coroutine, Generator, Iterable, Iterator
from contextlib import closing, contextmanager
from functools import wraps
from typing import Any, Concatenate, ParamSpec, Self, TypeVar

from . import aio
from ._credentials import Tls
from ._lock import Holder, Lock
from ._scan import Scan
from ._seeds import Seeds, Token
from ._transaction import BaseTransaction, Runs
from ._values import Batch, Data, Duration, Entry, KeyRange, from_json, to_range, to_seconds
from ._view import OpenView
from ._waiting import run_blocking
from ._watch import Watch

T = TypeVar("T")
P = ParamSpec("P")


def _blocking(method: Callable[Concatenate[Any, P], Coroutine[Any, None, T]]) -> Callable[Concatenate[Any, P], T]:
    """The same method, for an object that has its asyncio twin in `_twin`."""

    @wraps(method)
    def run(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return run_blocking(method(self._twin, *arguments, **keywords))

    return run


class Transaction(BaseTransaction):
    """One run of a transaction's function. Its writes commit together, if no key that it has read has changed."""

    def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        return run_blocking(self._get([key]))[0]

    def get_json(self, key: Data) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json(self.get(key))

    def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys, as `get` would, in one round trip."""
        return run_blocking(self._get(keys))

    def peek(self, key: Data) -> bytes | None:
        """Returns the value without checking it at the commit, so a later change causes no conflict."""
        return run_blocking(self._peek(key))

    def scan(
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
        return run_blocking(self._scan(to_range(prefix, start, end), reverse=reverse, limit=limit, keys_only=keys_only))

    def require(self, lock: Lock) -> None:
        """Commits only while the lock is held; otherwise the transaction raises LockLostError."""
        run_blocking(self._require(lock))


class View:
    """A snapshot read of a range. A watch that is given `cursor` delivers the changes after it."""

    def __init__(self, view: OpenView) -> None:
        self.cursor = view.cursor
        self._view, self._twin = view, aio.View(view)

    get = _blocking(aio.View.get)
    multi_get = _blocking(aio.View.multi_get)

    def scan(self, prefix: Data | KeyRange | None = b"", *, start: Data = b"", end: Data = b"") -> Iterator[Entry]:
        """Yields the view's keys with a prefix, or from `start` to before `end`."""
        scan = self._view.new_scan(prefix, start, end)
        while rows := run_blocking(self._view.next(scan)):
            yield from rows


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
        seeds: Seeds,
        *,
        timeout: Duration = 10,
        tls: Tls | None = None,
        token: Token = None,
        any_site: bool = False,
    ) -> None:
        self._twin = aio.Client(seeds, timeout=timeout, tls=tls, token=token, any_site=any_site)
        self._session = self._twin._session

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    close = _blocking(aio.Client.close)
    get = _blocking(aio.Client.get)
    get_entry = _blocking(aio.Client.get_entry)
    get_json = _blocking(aio.Client.get_json)
    exists = _blocking(aio.Client.exists)
    multi_get = _blocking(aio.Client.multi_get)
    multi_get_entries = _blocking(aio.Client.multi_get_entries)
    put = _blocking(aio.Client.put)
    put_json = _blocking(aio.Client.put_json)
    compare_and_put = _blocking(aio.Client.compare_and_put)
    get_and_put = _blocking(aio.Client.get_and_put)
    append = _blocking(aio.Client.append)
    touch = _blocking(aio.Client.touch)
    delete = _blocking(aio.Client.delete)
    compare_and_delete = _blocking(aio.Client.compare_and_delete)
    delete_range = _blocking(aio.Client.delete_range)
    multi_put = _blocking(aio.Client.multi_put)
    multi_delete = _blocking(aio.Client.multi_delete)
    count = _blocking(aio.Client.count)
    batch = _blocking(aio.Client.batch)
    add = _blocking(aio.Client.add)
    next_sequence = _blocking(aio.Client.next_sequence)
    get_sequence = _blocking(aio.Client.get_sequence)
    reset_sequence = _blocking(aio.Client.reset_sequence)
    scan_page = _blocking(aio.Client.scan_page)

    def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        delimiter: Data = b"",
    ) -> Iterator[Entry]:
        """Yields the keys with a prefix, or from `start` to before `end`. It is no snapshot.

        With a delimiter, each deeper level below the prefix is one row, whose revision is 0.
        """
        scan = Scan(self._session, prefix, start, end, delimiter, limit, reverse=reverse, keys_only=keys_only)
        with closing(scan):
            while rows := run_blocking(scan.next()):
                yield from rows

    @contextmanager
    def view(self, prefix: Data | KeyRange | None = b"", *, start: Data = b"", end: Data = b"") -> Iterator[View]:
        """Opens a snapshot read of a range for a `with` block. Writes to it pause while it opens."""
        view = run_blocking(OpenView.open(self._session, to_range(prefix, start, end)))
        try:
            yield View(view)
        finally:
            run_blocking(view.close())

    def transact(self, function: Callable[[Transaction], T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        with closing(Runs(self._session, function)) as runs:
            while True:
                transaction = Transaction(self._session, runs)
                references = sys.getrefcount(transaction)
                try:
                    result = function(transaction)
                except Exception as error:
                    if run_blocking(transaction._abort(error)):
                        raise
                else:
                    is_shared = sys.getrefcount(transaction) > references
                    if run_blocking(transaction._commit(result, is_shared=is_shared)):
                        return result
                finally:
                    transaction._has_ended = True
                run_blocking(runs.after_conflict())

    @contextmanager
    def lock(
        self, name: Data, *, ttl: Duration = 10, wait: Duration = math.inf, owner: str | None = None, fair: bool = False
    ) -> Iterator[Lock]:
        """Holds a lock for a `with` block, and renews it. The lock expires one TTL after its holder crashes.

        Callers that pass `fair` get the lock in the order of their arrival.
        Raises LockTimeoutError after `wait`, and LockLostError at the end of the block if the lock was lost.
        """
        holder = Holder(self._session, name, ttl, wait, owner, fair)
        lock = run_blocking(holder.acquire())
        try:
            yield lock
        finally:
            was_held = run_blocking(holder.release(lock))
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
    ) -> Generator[Batch, None, None]:
        """Yields the rows of a range and then its changes, through outages. It starts with the first iteration.

        With `from_now`, every write that begins after the first batch with `is_current` is delivered.
        Raises UnavailableError if no store responds within `duration` or, without a cursor, the client's timeout.
        """
        bounds, seconds = to_range(prefix, start, end), to_seconds(duration)
        with closing(Watch(self._session, bounds, cursor, seconds, from_now=from_now, keys_only=keys_only)) as watch:
            while batch := run_blocking(watch.next()):
                yield batch
