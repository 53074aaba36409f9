"""One scan of a transaction: the stored rows, merged with the transaction's own writes."""

from ._connection import Connection
from ._errors import InvalidRequestError
from ._own_writes import Writes, after_writes
from ._proto import kv_pb2 as pb
from ._read_set import ROWS_MAX, check_scan_limits
from ._scan import Scan
from ._values import Entry, KeyRange


class TransactionScan:
    def __init__(self, bounds: KeyRange, *, reverse: bool, limit: int | None, keys_only: bool) -> None:
        if limit is not None and limit < 0:
            raise InvalidRequestError(f"a limit is 0 or more, not {limit}")
        if bounds.end and bounds.end < bounds.start:
            raise InvalidRequestError("the scan's start key is after its end key")
        self._reverse = reverse
        self._limit = limit
        self._keys_only = keys_only
        self.is_empty = limit == 0 or not bounds.contains(bounds.start)
        # After `read`: the range on which the result depends, and its stored rows.
        self.protected = bounds
        self.stored: list[Entry] = []

    async def read(self, connection: Connection, all_writes: Writes) -> list[Entry]:
        """The limit counts rows after the transaction's own writes."""
        writes = {key: write for key, write in all_writes.items() if self.protected.contains(key)}
        deleted = {key for key, write in writes.items() if write[-1].kind == pb.MUTATION_KIND_DELETE}
        await self._read_stored(connection, deleted)
        rows = {row.key: row for row in self.stored}
        for key, own in writes.items():
            if changed := after_writes(rows.get(key), own, keys_only=self._keys_only):
                rows[key] = changed
        found = [rows[key] for key in sorted(rows.keys() - deleted, reverse=self._reverse)][: self._limit]
        if len(found) == self._limit:
            start, end = self.protected
            last = found[-1].key
            self.protected = KeyRange(last, end) if self._reverse else KeyRange(start, last + b"\x00")
            self.stored = [row for row in self.stored if self.protected.contains(row.key)]
        return found

    async def _read_stored(self, connection: Connection, deleted: set[bytes]) -> None:
        wanted = ROWS_MAX + 1 if self._limit is None else min(self._limit + len(deleted), ROWS_MAX + 1)
        scan = Scan(connection, self.protected, reverse=self._reverse, limit=wanted, keys_only=self._keys_only)
        kept = byte_count = 0
        while kept != self._limit and (page := await scan.next()):
            for row in page:
                if kept != self._limit:
                    self.stored.append(row)
                    kept += row.key not in deleted
                    byte_count += len(row.key) + len(row.value)
            check_scan_limits(1, len(self.stored), byte_count)
