"""Reads of many keys, a page at a time."""

import math
import struct
from collections.abc import Iterable
from urllib.parse import urlencode

from ._errors import InvalidRequestError
from ._exchange import Route
from ._http import Message
from ._session import Session
from ._values import Data, Duration, Entry, KeyRange, ReadFrom, quoted, to_bytes, to_entry, to_range, to_seconds

_MULTI_GET = Route("POST /v1/multi-get?")
_SCAN = Route("POST /v1/scan?", is_packed=True)

# The offsets of a row's key, value and end, its revision, and its TTL in milliseconds.
_RECORD = struct.Struct("<IIIQQ")

# A caller may want only the first rows.
_FIRST_PAGE_ROWS = 1000
_PAGE_ROWS = 9999


class Scan:
    def __init__(
        self,
        session: Session,
        prefix: Data | KeyRange | None,
        start: Data,
        end: Data,
        delimiter: Data,
        limit: int | None,
        view: str | None = None,
        /,
        **flags: bool,
    ) -> None:
        self.token: str | None = None  # Of the rows after those that were returned.
        self._session, self._left = session, math.inf if limit is None else limit
        self._page_rows = _FIRST_PAGE_ROWS
        self._form: dict[str, object] = {name: "" for name, is_set in (flags | {"packed": True}).items() if is_set}
        if view is not None:
            self._form["view"] = view
        if not to_bytes(delimiter):
            self._form |= to_range(prefix, start, end)._asdict()
        elif isinstance(prefix, KeyRange) or start or end:
            raise InvalidRequestError("a scan with a delimiter takes a prefix, and no other bounds")
        else:
            self._form |= {"prefix": to_bytes(prefix or b""), "delimiter": to_bytes(delimiter)}

    async def next(self) -> list[Entry]:
        """Returns the next rows; none = the scan has ended."""
        if self._left <= 0:
            return []
        form = self._form | {"limit": int(min(self._left, self._page_rows)), "continuation": self.token or ""}
        page = await self._session.call(_SCAN, urlencode(form).encode())
        self.token, self._page_rows = page["continuation"], _PAGE_ROWS
        rows = _unpack(page)
        self._left = self._left - len(rows) if self.token else 0
        return rows


def _unpack(page: Message) -> list[Entry]:
    """The hot loop of a scan."""
    data, new = page["bytes"], tuple.__new__
    records = _RECORD.iter_unpack(memoryview(data)[: page["count"] * _RECORD.size])
    return [
        new(Entry, (data[key:value], data[value:end], revision, ttl_ms / 1000 if ttl_ms else None))
        for key, value, end, revision, ttl_ms in records
    ]


async def multi_get(session: Session, keys: list[bytes], more_fields: bytes) -> list[Entry | None]:
    """A response may have the rows of only the first keys of its request."""
    entries: list[Entry | None] = []
    while (done := len(entries)) < len(keys):
        rows = (await session.call(_MULTI_GET, b"{%b%b}" % (keys_field(keys, done), more_fields)))["rows"]
        entries += map(to_entry, keys[done : done + len(rows)], rows)
    return entries


def to_keys(keys: Iterable[Data]) -> list[bytes]:
    if isinstance(keys, str):
        raise TypeError("multi_get takes a list of keys")
    return list(map(to_bytes, keys))


def keys_field(keys: list[bytes], first: int) -> bytes:
    """The keys from this place on, as many as one request takes."""
    page = keys[first : first + 1000]
    page = page[:100] if sum(map(len, page)) > 1 << 20 else page
    return b'"key_encoding":"base64","keys":[%b]' % b",".join(map(quoted, page))


def staleness_field(read_from: ReadFrom, max_staleness: Duration) -> bytes:
    if read_from not in ("leader", "nearest"):
        raise InvalidRequestError(f'read_from is "leader" or "nearest", not {read_from!r}')
    staleness = to_seconds(max_staleness)
    if not staleness >= 0 or (staleness and read_from == "leader"):
        raise InvalidRequestError('max_staleness is 0 or more, and needs read_from="nearest"')
    return b"" if read_from == "leader" else b',"max_staleness_ms":%d' % min(staleness * 1000, 2**32 - 1)
