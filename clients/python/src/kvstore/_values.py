"""Results, and the conversion of arguments to messages."""

import json
import math
import operator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, NamedTuple, SupportsFloat

from ._errors import InvalidRequestError
from ._proto import kv_pb2 as pb

Data = str | bytes
Duration = float | timedelta
ReadFrom = Literal["leader", "nearest"]
ChangeKind = Literal["put", "delete", "range_deleted", "reset"]


class _OpenSide(bytes):
    """The empty bound of a side that the caller has named as open."""


class KeyRange(NamedTuple):
    """The keys from `start` to before `end`. In a read, an empty bound is open. A range delete rejects it."""

    start: bytes
    end: bytes

    @staticmethod
    def all() -> "KeyRange":
        """All keys."""
        return KeyRange(_OpenSide(), _OpenSide())

    @staticmethod
    def starting_at(start: Data) -> "KeyRange":
        """The keys from `start` to the last one."""
        return KeyRange(to_bytes(start), _OpenSide())

    @staticmethod
    def before(end: Data) -> "KeyRange":
        """The keys from the first one to before `end`."""
        return KeyRange(_OpenSide(), to_bytes(end))

    def contains(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)


@dataclass(frozen=True, slots=True)
class Entry:
    """A key with its value. `ttl` is the remaining time in seconds; None = the key does not expire."""

    key: bytes
    value: bytes
    revision: int
    ttl: float | None

    def json(self) -> Any:
        """Parses the value as JSON."""
        return json.loads(self.value)


@dataclass(frozen=True, slots=True)
class Page:
    """One page of a scan. `token` continues it in any process and client; None = this is the last page."""

    rows: list[Entry]
    token: str | None


@dataclass(frozen=True, slots=True)
class Change:
    """A change of a key. For "range_deleted" and "reset", drop the keys from `key` to `end` (empty = no end)."""

    kind: ChangeKind
    key: bytes
    value: bytes
    revision: int
    end: bytes


@dataclass(frozen=True, slots=True)
class Batch:
    """Changes to apply in order. A watch that is given `cursor` resumes after them."""

    changes: list[Change]
    cursor: str
    is_current: bool
    is_folded: bool


def to_bytes(data: Data) -> bytes:
    if type(data) is bytes:
        return data
    if not isinstance(data, str | bytes | bytearray | memoryview):
        raise TypeError(f"keys and values are str or bytes, not {type(data).__name__}")
    try:
        return data.encode() if isinstance(data, str) else bytes(data)
    except UnicodeEncodeError as error:
        raise InvalidRequestError(f"the text has no UTF-8 form: {error}; pass bytes to store binary data") from error


def to_number(number: int) -> int:
    """A message would take None as 0."""
    if not -(2**63) <= operator.index(number) < 2**63:
        raise InvalidRequestError(f"{number} is not a 64-bit integer")
    return number


def to_seconds(duration: Duration) -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, SupportsFloat):
        raise TypeError(f"a duration is seconds or a timedelta, not {type(duration).__name__}")
    return duration


def to_ttl_ms(ttl: Duration | None) -> int:
    if ttl is not None and not 0 < to_seconds(ttl) < 2**32:
        raise InvalidRequestError(f"a TTL is above 0 and at most 100 years, not {ttl}")
    return 0 if ttl is None else math.ceil(to_seconds(ttl) * 1000)


def to_deleted_range(prefix: Data | KeyRange) -> KeyRange:
    """A variable that was never set must not widen a delete."""
    for bound in prefix if isinstance(prefix, KeyRange) else [prefix]:
        if not bound and not isinstance(bound, _OpenSide):
            raise InvalidRequestError(
                f"a bound or the prefix of a range delete is {bound!r}; for an open side use KeyRange.starting_at or "
                "KeyRange.before, and for all keys KeyRange.all()"
            )
    return to_range(prefix, b"", b"")


def to_range(prefix: Data | KeyRange | None, start: Data, end: Data) -> KeyRange:
    if not prefix:
        return KeyRange(to_bytes(start), to_bytes(end))
    if start or end:
        return narrowed(to_range(prefix, b"", b""), to_bytes(start), to_bytes(end))
    if isinstance(prefix, KeyRange):
        return KeyRange(*(b"" if bound is None else to_bytes(bound) for bound in prefix))
    stem = to_bytes(prefix).rstrip(b"\xff")
    return KeyRange(to_bytes(prefix), stem and stem[:-1] + bytes([stem[-1] + 1]))


def narrowed(bounds: KeyRange, start: bytes, end: bytes) -> KeyRange:
    """The keys that are in both ranges."""
    start = max(bounds.start, start)
    end = min(bounds.end or end, end or bounds.end)
    return KeyRange(start, end and max(start, end))


def to_json(document: object) -> bytes:
    """NaN is not JSON, so other clients could not read it."""
    return json.dumps(document, allow_nan=False, separators=(",", ":")).encode()


def from_json(value: bytes | None) -> Any:
    return None if value is None else json.loads(value)


def to_entry(key: bytes, read: pb.GetResponse | pb.GetResult | pb.KeyValue) -> Entry:
    return Entry(key, read.value, read.revision, read.ttl_ms / 1000 or None)


def to_batch(response: pb.WatchResponse) -> Batch:
    kinds: tuple[ChangeKind, ...] = ("put", "delete", "range_deleted", "reset")
    changes = [Change(kinds[c.kind], c.key, c.value, c.revision, c.end_key) for c in response.changes]
    return Batch(changes, response.cursor, response.is_current, response.is_folded)


def put_of(key: Data, value: Data, ttl: Duration | None, keep_ttl: bool = False) -> pb.Mutation:
    kind = pb.MUTATION_KIND_PUT if ttl is None else pb.MUTATION_KIND_PUT_EXPIRING
    if keep_ttl:
        kind = pb.MUTATION_KIND_PUT_KEEPING_TTL
    return pb.Mutation(kind=kind, key=to_bytes(key), value=to_bytes(value), ttl_ms=to_ttl_ms(ttl))


def delete_of(key: Data) -> pb.Mutation:
    return pb.Mutation(kind=pb.MUTATION_KIND_DELETE, key=to_bytes(key))


def condition_of(key: Data, expected: Entry | Data | None) -> pb.Mutation:
    """Checks that the key has the entry's revision, has the value, or is absent (None)."""
    if isinstance(expected, Entry):
        return check_of(key, expected.revision)
    return check_of(key, None if expected is None else to_bytes(expected))


def check_of(key: Data, expected: Data | int | None) -> pb.Mutation:
    """`expected` is a value, a revision, or None for an absent key."""
    check = pb.Mutation(kind=pb.MUTATION_KIND_CHECK, key=to_bytes(key))
    if expected is None:
        check.expected.absent = True
    elif isinstance(expected, int):
        check.expected.revision = expected
    else:
        check.expected.value = to_bytes(expected)
    return check
