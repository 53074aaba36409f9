"""The calls of the table in this project's Python library, and in etcd's."""

import asyncio
import itertools
import threading
from collections.abc import Callable
from typing import Any

import kvstore
import kvstore.aio

Rows = dict[bytes, bytes]


def after_every(count: int, action: Callable[[], object]) -> Callable[[], None]:
    calls = itertools.count(1)

    def note() -> None:
        if next(calls) % count == 0:
            action()

    return note


class KvStore:
    """A read returns the bytes of its values, and a scan one more for each row."""

    def __init__(self, addresses: str) -> None:
        self._addresses = addresses
        self._kv = kv = kvstore.Client(addresses, timeout=60)
        self.put, self.delete, self.add, self.multi_put = kv.put, kv.delete, kv.add, kv.multi_put

    def get(self, key: bytes) -> int:
        return len(self._kv.get(key) or b"")

    def compare_and_put(self, key: bytes, value: bytes) -> bool:
        return self._kv.compare_and_put(key, value, expected=value)

    def multi_get(self, keys: list[bytes]) -> int:
        return sum(len(value or b"") for value in self._kv.multi_get(keys))

    def batch(self, rows: Rows) -> None:
        batch = kvstore.WriteBatch()
        for key, value in rows.items():
            batch.put(key, value)
        self._kv.batch(batch)

    def transaction(self, rows: Rows) -> None:
        def replace(transaction: kvstore.Transaction) -> None:
            transaction.multi_get(list(rows))
            for key, value in rows.items():
                transaction.put(key, value)

        self._kv.transact(replace)

    def scan(self, bounds: list[bytes], *, reverse: bool, keys_only: bool) -> int:
        rows = self._kv.scan(start=bounds[0], end=bounds[-1], reverse=reverse, keys_only=keys_only)
        return sum(1 + len(row.value) for row in rows)

    def count(self, start: bytes, end: bytes) -> int:
        return self._kv.count(start=start, end=end)

    def delete_range(self, start: bytes, end: bytes) -> None:
        self._kv.delete_range(kvstore.KeyRange(start, end))

    def lock(self, key: bytes) -> None:
        with self._kv.lock(key):
            pass

    def watch(self, key: bytes, count: int, on_all_changed: Callable[[], object]) -> None:
        """The watchers are tasks of one thread, as those of etcd's client are callbacks of one."""
        established = threading.Event()
        on_current, on_change = after_every(count, established.set), after_every(count, on_all_changed)

        async def follow(kv: kvstore.aio.Client) -> None:
            is_current = False
            async for batch in kv.watch(start=key, end=key + b"\0", from_now=True):
                for _ in batch.changes:
                    on_change()
                if batch.is_current and not is_current:
                    is_current = True
                    on_current()

        async def follow_all() -> None:
            async with kvstore.aio.Client(self._addresses) as kv:
                await asyncio.gather(*(follow(kv) for _ in range(count)))

        threading.Thread(target=asyncio.run, args=(follow_all(),), daemon=True).start()
        established.wait()


class Etcd:
    """Calls the members in turn."""

    def __init__(self, addresses: str) -> None:
        import etcd3  # type: ignore[import-not-found]

        unbounded = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1)]
        members = [address.split(":") for address in addresses.split(",")]
        self._members = itertools.cycle([etcd3.client(*one, grpc_options=unbounded) for one in members])
        self._range_request = etcd3.etcdrpc.RangeRequest
        self._delete_request = etcd3.etcdrpc.DeleteRangeRequest

    @property
    def _etcd(self) -> Any:
        return next(self._members)

    def get(self, key: bytes) -> int:
        return len(self._etcd.get(key)[0])

    def put(self, key: bytes, value: bytes) -> None:
        self._etcd.put(key, value)

    def compare_and_put(self, key: bytes, value: bytes) -> bool:
        return bool(self._etcd.replace(key, value, value))

    def delete(self, key: bytes) -> None:
        self._etcd.delete(key)

    def add(self, key: bytes) -> None:
        self.put(key, b"1")

    def multi_get(self, keys: list[bytes]) -> int:
        return sum(len(value) for value, _ in self._read(keys))

    def batch(self, rows: Rows, conditions: list[Any] | None = None) -> None:
        etcd = self._etcd
        if not etcd.transaction(conditions or [], [etcd.transactions.put(*row) for row in rows.items()], [])[0]:
            raise ValueError("a transaction has conflicted")

    multi_put = batch

    def transaction(self, rows: Rows) -> None:
        mod = self._etcd.transactions.mod
        self.batch(rows, [mod(row.key) == row.mod_revision for _, row in self._read(list(rows))])

    def scan(self, bounds: list[bytes], *, reverse: bool, keys_only: bool) -> int:
        pages = list(itertools.pairwise(bounds))[:: -1 if reverse else 1]
        options = {"sort_order": "descend" if reverse else None, "keys_only": keys_only}
        return sum(1 + len(value) for page in pages for value, _ in self._etcd.get_range(*page, **options))

    def count(self, start: bytes, end: bytes) -> int:
        return int(self._etcd.kvstub.Range(self._range_request(key=start, range_end=end, count_only=True)).count)

    def delete_range(self, start: bytes, end: bytes) -> None:
        self._etcd.kvstub.DeleteRange(self._delete_request(key=start, range_end=end))

    def lock(self, key: bytes) -> None:
        with self._etcd.lock(key.decode()):
            pass

    def watch(self, key: bytes, count: int, on_all_changed: Callable[[], object]) -> None:
        etcd, on_change = self._etcd, after_every(count, on_all_changed)
        for _ in range(count):
            etcd.add_watch_callback(key, lambda _: on_change())

    def _read(self, keys: list[bytes]) -> list[tuple[bytes, Any]]:
        etcd = self._etcd
        return [rows[0] for rows in etcd.transaction([], [etcd.transactions.get(key) for key in keys], [])[1]]


Client = KvStore | Etcd
