"""Results, and the conversion of arguments to JSON."""

import json
import math
import operator
from binascii import a2b_base64, b2a_base64
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, NamedTuple, SupportsFloat

from ._errors import InvalidRequestError
from ._http import Message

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


class Entry(NamedTuple):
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


def list_of(name: bytes, items: list[bytes]) -> bytes:
    """Keys or values as two fields of a JSON object."""
    text = b'","'.join([b2a_base64(one, newline=False) for one in items])
    return b'"%b_encoding":"base64","%bs":[%b]' % (name, name, b'"%b"' % text if items else b"")


def field_of(name: bytes, data: Data) -> bytes:
    """A key or value as two fields of a JSON object."""
    return b'"%b":"%b","%b_encoding":"base64"' % (name, b2a_base64(to_bytes(data), newline=False), name)


def range_of(bounds: KeyRange) -> bytes:
    return b"%b,%b" % (field_of(b"start", bounds.start), field_of(b"end", bounds.end))


def condition_of(expected: Entry | Data | None) -> bytes:
    """The fields of a check: the key has the entry's revision, has the value, or is absent (None)."""
    if isinstance(expected, Entry):
        return b'"revision":%d' % expected.revision
    return b'"absent":true' if expected is None else field_of(b"value", expected)


class Write(NamedTuple):
    """One operation of a batch or a transaction."""

    op: bytes
    key: bytes
    value: bytes | None = None
    by: int | None = None
    ttl_ms: int = 0
    keeps_ttl: bool = False

    @staticmethod
    def put(key: Data, value: Data, ttl: Duration | None, keep_ttl: bool) -> "Write":
        return Write(b"put", to_bytes(key), to_bytes(value), None, to_ttl_ms(ttl), bool(keep_ttl))

    def to_json(self, *, has_value: bool = True) -> bytes:
        """Without the closing brace."""
        text = b'{"op":"%b",%b' % (self.op, field_of(b"key", self.key))
        text += b"," + field_of(b"value", self.value) if has_value and self.value is not None else b""
        text += b"" if self.by is None else b',"by":%d' % self.by
        text += b',"ttl_ms":%d' % self.ttl_ms if self.ttl_ms else b""
        return text + b',"keep_ttl":true' if self.keeps_ttl else text


def bytes_in(message: Message, name: str) -> bytes:
    text: str = message.get(name, "")
    return a2b_base64(text) if name + "_encoding" in message else text.encode()


def to_entry(key: bytes, row: Message | None, raw: bytes | None = None) -> Entry | None:
    """`raw` is the value, if the response is packed."""
    if not row:
        return None
    return Entry(
        key, bytes_in(row, "value") if raw is None else raw, row["revision"], row.get("ttl_ms", 0) / 1000 or None
    )


def to_entries(rows: list[Message]) -> list[Entry]:
    return [entry for row in rows if (entry := to_entry(bytes_in(row, "key"), row))]


def to_batch(message: Message) -> Batch:
    changes = [
        Change(one["kind"], bytes_in(one, "key"), bytes_in(one, "value"), one["revision"], bytes_in(one, "end"))
        for one in message["changes"]
    ]
    return Batch(changes, message["cursor"], message["is_current"], message["is_folded"])
