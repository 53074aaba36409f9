"""Keys made of several values, in FoundationDB's tuple encoding.

Keys sort by their first value, then by the second, and so on. Values of different types sort in this order: None,
bytes, str, int, float, bool, UUID. An enum is packed as its value. A datetime or a date is packed as its microseconds
since 1970 in UTC, and a timedelta or a time as its microseconds.
"""

import math
import struct
from datetime import UTC, date, datetime, time, timedelta
from enum import Enum
from uuid import UUID

from ._values import KeyRange

__all__ = ["Packable", "Value", "pack", "range_of", "unpack"]

Value = None | bytes | bytearray | str | int | float | bool | UUID
Packable = Value | Enum | datetime | date | time | timedelta

_NONE, _BYTES, _TEXT, _ZERO, _DOUBLE, _FALSE, _TRUE, _UUID = 0x00, 0x01, 0x02, 0x14, 0x21, 0x26, 0x27, 0x30
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SIGN_BIT = 1 << 63
_ALL_BITS = (1 << 64) - 1


def pack(*values: Packable) -> bytes:
    """Encodes the values as a key. An integer is from -2**63 to 2**64 - 1."""
    return b"".join(map(_encode, values))


def unpack(key: bytes) -> tuple[Value, ...]:
    """Decodes a key. Raises ValueError if it is not a tuple of the supported types."""
    values = []
    position = 0
    while position < len(key):
        try:
            value, position = _decode(key, position)
        except ValueError as error:
            raise ValueError(f"the key {key[:64]!r} is not a tuple: the value at byte {position}: {error}") from None
        values.append(value)
    return tuple(values)


def range_of(*values: Packable) -> KeyRange:
    """The range of all longer tuples that begin with these values. Pass it in the place of a prefix."""
    prefix = pack(*values)
    # Without values the start stays empty, so that a range delete rejects it like an empty prefix.
    return KeyRange(prefix and prefix + b"\x00", prefix + b"\xff")


def _encode(value: Packable) -> bytes:
    match value:
        case None:
            return bytes([_NONE])
        case bool():
            return bytes([_TRUE if value else _FALSE])
        case bytes() | bytearray():
            return _escape(_BYTES, bytes(value))
        case str():
            return _escape(_TEXT, value.encode())
        case int():
            return _encode_integer(value)
        case float():
            # Negative numbers sort in the reverse order of their bits, and before the others.
            bits = int.from_bytes(struct.pack(">d", math.nan if math.isnan(value) else value), "big")
            return bytes([_DOUBLE]) + (bits ^ (_SIGN_BIT if bits < _SIGN_BIT else _ALL_BITS)).to_bytes(8, "big")
        case UUID():
            return bytes([_UUID]) + value.bytes
        case Enum():
            return _encode(value.value)
        case date() | time() | timedelta():
            return _encode_integer(_as_duration(value) // timedelta(microseconds=1))
    raise TypeError(
        f"a tuple takes None, bytes, str, int, float, bool, UUID, enums and times, not {type(value).__name__}"
    )


def _as_duration(value: date | time | timedelta) -> timedelta:
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError("a datetime in a tuple has no time zone; use datetime.now(UTC), or give it a tzinfo")
        return value - _EPOCH
    if isinstance(value, date):
        return value - _EPOCH.date()
    if isinstance(value, time):
        if value.tzinfo is not None:
            raise ValueError("a time of day in a tuple takes no time zone; use a datetime")
        return datetime.combine(_EPOCH, value, UTC) - _EPOCH
    return value


def _escape(code: int, data: bytes) -> bytes:
    return bytes([code]) + data.replace(b"\x00", b"\x00\xff") + b"\x00"


def _encode_integer(number: int) -> bytes:
    length = (abs(_checked(number)).bit_length() + 7) // 8
    if number >= 0:
        return bytes([_ZERO + length]) + number.to_bytes(length, "big")
    return bytes([_ZERO - length]) + (number + (1 << 8 * length) - 1).to_bytes(length, "big")


def _checked(number: int) -> int:
    if not -_SIGN_BIT <= number <= _ALL_BITS:
        raise ValueError("an integer in a tuple is from -2**63 to 2**64 - 1")
    return number


def _decode(key: bytes, position: int) -> tuple[Value, int]:
    """Returns the value at the position, and the position after it."""
    code, start = key[position], position + 1
    if code in (_NONE, _FALSE, _TRUE):
        return None if code == _NONE else code == _TRUE, start
    if code in (_BYTES, _TEXT):
        data, end = _unescape(key, start)
        return data.decode() if code == _TEXT else data, end
    if abs(code - _ZERO) <= 8:
        length = abs(code - _ZERO)
        number = int.from_bytes(_take(key, start, length), "big")
        return _checked(number if code >= _ZERO else number + 1 - (1 << 8 * length)), start + length
    if code == _ZERO + 9 and _take(key, start, 1) == b"\x08":
        # FoundationDB's Python library writes 2**64 - 1 in this form, which names its length.
        return int.from_bytes(_take(key, start + 1, 8), "big"), start + 9
    if code == _DOUBLE:
        bits = int.from_bytes(_take(key, start, 8), "big")
        bits ^= _ALL_BITS if bits < _SIGN_BIT else _SIGN_BIT
        return struct.unpack(">d", bits.to_bytes(8, "big"))[0], start + 8
    if code == _UUID:
        return UUID(bytes=_take(key, start, 16)), start + 16
    raise ValueError(f"the type code 0x{code:02x} is not supported")


def _unescape(key: bytes, start: int) -> tuple[bytes, int]:
    end = key.find(b"\x00", start)
    while end >= 0 and key[end + 1 : end + 2] == b"\xff":
        end = key.find(b"\x00", end + 2)
    if end < 0:
        raise ValueError("it is truncated")
    return key[start:end].replace(b"\x00\xff", b"\x00"), end + 1


def _take(key: bytes, start: int, count: int) -> bytes:
    if start + count > len(key):
        raise ValueError("it is truncated")
    return key[start : start + count]
