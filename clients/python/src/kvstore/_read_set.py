"""What a transaction has read, and the conditions that validate it."""

from collections.abc import Iterable

from ._errors import InvalidRequestError
from ._proto import kv_pb2 as pb
from ._values import Entry, KeyRange, check_of

RANGES_MAX = 100
ROWS_MAX = 10_000
BYTES_MAX = 4 * 1024 * 1024


def check_scan_limits(range_count: int, row_count: int, byte_count: int) -> None:
    if row_count == 1:  # Any value that the cluster allows can be scanned.
        byte_count = 0
    limits = [(range_count, RANGES_MAX, "ranges"), (row_count, ROWS_MAX, "rows"), (byte_count, BYTES_MAX, "bytes")]
    for count, most, unit in limits:
        if count > most:
            raise InvalidRequestError(f"the transaction scans more than the limit of {most} {unit}")


class ReadSet:
    """The first read of a key counts. A later get or scan that disagrees with it makes the reads stale."""

    def __init__(self) -> None:
        self.is_stale = False
        self._revisions: dict[bytes, int] = {}  # 0 = the key is absent.
        self._ranges: list[KeyRange] = []
        self._row_count = 0
        self._byte_count = 0

    @property
    def is_one_get(self) -> bool:
        """A single get was true at its own moment. A page of a scan may come from several regions."""
        return len(self._revisions) < 2 and not self._ranges

    def note_get(self, key: bytes, revision: int) -> None:
        expected = 0 if self._is_scanned(key) else revision
        self.is_stale |= self._revisions.setdefault(key, expected) != revision

    def note_scan(self, scanned: KeyRange, rows: list[Entry]) -> None:
        """`rows` are all rows of the range."""
        ranges = _joined([*self._ranges, scanned])
        added = [row for row in rows if not self._is_scanned(row.key)]
        byte_count = self._byte_count + sum(len(row.key) + len(row.value) for row in added)
        check_scan_limits(len(ranges), self._row_count + len(added), byte_count)
        for row in rows:
            self.note_get(row.key, row.revision)
        known = sum(1 for key, revision in self._revisions.items() if revision and scanned.contains(key))
        self.is_stale |= known != len(rows)
        self._ranges, self._row_count, self._byte_count = ranges, self._row_count + len(added), byte_count

    def to_checks(self) -> list[pb.Mutation]:
        ranges = [pb.Mutation(kind=pb.MUTATION_KIND_CHECK_RANGE, key=start, end_key=end) for start, end in self._ranges]
        return [*(check_of(key, revision or None) for key, revision in self._revisions.items()), *ranges]

    def _is_scanned(self, key: bytes) -> bool:
        return any(scanned.contains(key) for scanned in self._ranges)


def _joined(ranges: Iterable[KeyRange]) -> list[KeyRange]:
    joined: list[KeyRange] = []
    for start, end in sorted(ranges):
        if not joined or (joined[-1].end and joined[-1].end < start):
            joined.append(KeyRange(start, end))
        elif joined[-1].end and (not end or joined[-1].end < end):
            joined[-1] = KeyRange(joined[-1].start, end)
    return joined
