"""The client's operations."""

import math
import os
import socket
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, closing
from typing import Self, TypeVar

from ._connection import Connection, Tls
from ._lock import Lock, hold
from ._proto import kv_pb2 as pb
from ._transaction import Transaction, run
from ._values import (
    Batch,
    Data,
    Duration,
    Entry,
    check_of,
    put_of,
    to_batch,
    to_bytes,
    to_entry,
    to_range,
    to_seconds,
    to_ttl_ms,
)

T = TypeVar("T")

_KEYS_PER_CALL = 1000


class Client:
    """A client of one cluster. It is thread-safe: create one per process, after any fork.

    Keys and values are bytes; text is encoded as UTF-8. Durations are seconds or timedeltas.

    Args:
        seeds: the client addresses of stores or load balancers, as a list or separated by commas.
        timeout: the time for each operation, retries included.
        tls: turns TLS on.
        token: the user's token, or a function that returns the current one.
    """

    def __init__(
        self,
        seeds: str | Sequence[str],
        *,
        timeout: Duration = 10,
        tls: Tls | None = None,
        token: str | Callable[[], str] | None = None,
    ) -> None:
        addresses = seeds.replace(",", " ").split() if isinstance(seeds, str) else list(seeds)
        self._connection = Connection(addresses, to_seconds(timeout), tls, token)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections. Watches end, and operations in progress fail."""
        self._connection.close()

    def get(self, key: Data) -> bytes | None:
        """Returns the value; None = the key is absent."""
        entry = self.get_entry(key)
        return entry.value if entry else None

    def get_entry(self, key: Data) -> Entry | None:
        """Returns the value with its revision and TTL; None = the key is absent."""
        read = self._connection.call("Get", pb.GetRequest(key=to_bytes(key)), pb.GetResponse)
        return to_entry(to_bytes(key), read) if read.found else None

    def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys. Use a transaction to read them at one point in time."""
        if isinstance(keys, str):
            raise TypeError("multi_get takes a list of keys")
        wanted, values = list(map(to_bytes, keys)), list[bytes | None]()
        while rest := wanted[len(values) : len(values) + _KEYS_PER_CALL]:
            response = self._connection.call("MultiGet", pb.MultiGetRequest(keys=rest), pb.MultiGetResponse)
            values += (read.value if read.found else None for read in response.results)
        return values

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None) -> int:
        """Sets the key, and returns its new revision."""
        return self._connection.write(put_of(key, value, ttl)).revision

    def compare_and_put(
        self, key: Data, value: Data, *, expected: Entry | Data | None, ttl: Duration | None = None
    ) -> bool:
        """Sets the key if it still has the entry's revision, has the expected value, or is absent (None)."""
        wanted = expected.revision if isinstance(expected, Entry) else None if expected is None else to_bytes(expected)
        return (
            self._connection.write(check_of(key, wanted), put_of(key, value, ttl)).outcome == pb.WRITE_OUTCOME_APPLIED
        )

    def delete(self, key: Data) -> None:
        """Deletes the key. A missing key is not an error."""
        self._connection.write(pb.Mutation(kind=pb.MUTATION_KIND_DELETE, key=to_bytes(key)))

    def add(self, key: Data, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the TTL."""
        add = pb.Mutation(kind=pb.MUTATION_KIND_ADD, key=to_bytes(key), number=by, ttl_ms=to_ttl_ms(ttl))
        return int(self._connection.write(add).results[0].value)

    def next_sequence(self, key: Data, count: int = 1) -> range:
        """Allocates the next numbers of the key's sequence, which starts at 0."""
        taken = self._connection.write(pb.Mutation(kind=pb.MUTATION_KIND_SEQUENCE, key=to_bytes(key), number=count))
        return range(taken.results[0].start, taken.results[0].start + count)

    def scan(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
    ) -> Iterator[Entry]:
        """Yields the keys with a prefix, or from `start` to before `end`. It reads a page at a time."""
        request = pb.ScanRequest(reverse=reverse, keys_only=keys_only)
        request.start_key, request.end_key = to_range(prefix, start, end)
        left = math.inf if limit is None else limit
        while left > 0:
            request.limit = int(min(left, _KEYS_PER_CALL))
            page = self._connection.call("Scan", request, pb.ScanResponse)
            yield from (to_entry(row.key, row) for row in page.rows)
            left = left - len(page.rows) if page.more else 0
            setattr(request, "end_key" if reverse else "start_key", page.next_key)

    def transact(self, function: Callable[[Transaction], T]) -> T:
        """Runs the function as a serializable transaction, again after each conflict, and returns its result."""
        return run(self._connection, function)

    def lock(
        self, name: Data, *, ttl: Duration = 10, wait: Duration = math.inf, owner: str | None = None
    ) -> AbstractContextManager[Lock]:
        """Holds a lock for a `with` block, and renews it. The lock expires one TTL after its holder crashes.

        Raises LockTimeoutError after `wait`, and LockLostError at the end of the block if the lock was lost.
        """
        owner = owner or f"{socket.gethostname()}/{os.getpid()}"
        return hold(self._connection, to_bytes(name), to_seconds(ttl), to_seconds(wait), owner)

    def watch(
        self,
        prefix: Data = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        cursor: str | None = None,
        from_now: bool = False,
        keys_only: bool = False,
        duration: Duration = math.inf,
    ) -> Generator[Batch, None, None]:
        """Yields the rows of a range and then its changes, through outages. It starts with the first iteration."""
        request = pb.WatchRequest(cursor=cursor, from_now=from_now, keys_only=keys_only)
        request.start_key, request.end_key = to_range(prefix, start, end)
        with closing(self._connection.watch(request, time.monotonic() + to_seconds(duration))) as responses:
            yield from map(to_batch, responses)
