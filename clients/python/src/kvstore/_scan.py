"""Reads of many keys, a page at a time."""

import math
import struct
import time
from collections.abc import Iterable
from contextlib import suppress
from urllib.parse import urlencode

from ._errors import InvalidRequestError
from ._exchange import SILENCE_SECONDS, Call, Route
from ._http import Message, wait_for
from ._session import Session
from ._values import (
    Data,
    Duration,
    Entry,
    KeyRange,
    ReadFrom,
    bytes_in,
    list_of,
    to_bytes,
    to_entry,
    to_range,
    to_seconds,
)

_MULTI_GET = Route("POST /v1/multi-get?")
_SCAN = Route("POST /v1/scan?", is_packed=True)
_STREAM = Route("POST /v1/scan-stream?", is_packed=True, is_stream=True)
_COUNT = Route("POST /v1/count?", has_heartbeats=True)

# The offsets of a row's key, value and end, its revision, and its TTL in milliseconds.
_RECORD = struct.Struct("<IIIQQ")

# A caller may want only the first rows.
_FIRST_PAGE_ROWS = 1000
_PAGE_ROWS = 9999


class Scan:
    """After its first page, a long scan is a stream, which the store sends ahead as far as the connection takes it."""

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
        self._may_stream = view is None and not flags.get("look_ahead")
        self._streaming: Call | None = None
        self._process, self._cluster = session.process(), session.sites.cluster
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
        page = await self._receive() or await self._request()
        self.token, self._page_rows = page["continuation"], _PAGE_ROWS
        self._left = self._left - page["count"] if self.token else 0
        if self._left <= 0 and (call := self._streaming) and call.stream and call.store:
            self._streaming = None
            self._process.keep(call.store, call.stream)
        return _unpack(page)

    def close(self) -> None:
        if (call := self._streaming) and call.stream:
            call.stream.close()
        self._streaming = None

    async def _request(self) -> Message:
        self.close()
        session, streams = self._session, self._may_stream and self._left > self._page_rows == _PAGE_ROWS
        limit = min(self._left, 2**63 - 1 if streams else self._page_rows)
        form = self._form | {"limit": int(limit), "continuation": self.token or ""}
        call = session.new_call(_STREAM if streams else _SCAN, urlencode(form).encode())
        page = await session.run(call)
        self._streaming = call if streams else None
        self._process, self._cluster = session.process(), session.sites.cluster
        return page

    async def _receive(self) -> Message | None:
        """None = there is no stream, or it has failed. A new request meets the failure, if it lasts."""
        if not self._streaming or not (stream := self._streaming.stream):
            return None
        session, stream.moved_at = self._session, time.monotonic()
        with suppress(OSError):
            while self._process is session.process() and self._cluster is session.sites.cluster:
                if session.closed.is_set or (stream.messages and "problem" in stream.messages[0]):
                    break
                if stream.messages:
                    return stream.messages.popleft()
                if stream.is_complete or (left := stream.moved_at + SILENCE_SECONDS - time.monotonic()) <= 0:
                    break
                await wait_for([stream], left)
                stream.advance()
        return None


async def count_keys(session: Session, bounds: KeyRange) -> int:
    """A long count comes in parts, each with the client's timeout."""
    total = 0
    while True:
        part = await session.call(_COUNT, urlencode(bounds._asdict() | {"partial": ""}).encode())
        total += int(part["count"])
        if "next" not in part:
            return total
        bounds = bounds._replace(start=bytes_in(part, "next"))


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
    if isinstance(keys, str | bytes):
        raise TypeError("give a list of keys, not one key")
    return list(map(to_bytes, keys))


def keys_field(keys: list[bytes], first: int) -> bytes:
    """The keys from this place on, as many as one request takes."""
    page = keys[first : first + 1000]
    page = page[:100] if sum(map(len, page)) > 1 << 20 else page
    return list_of(b"key", page)


def staleness_field(read_from: ReadFrom, max_staleness: Duration) -> bytes:
    if read_from not in ("leader", "nearest"):
        raise InvalidRequestError(f'read_from is "leader" or "nearest", not {read_from!r}')
    staleness = to_seconds(max_staleness)
    if not staleness >= 0 or (staleness and read_from == "leader"):
        raise InvalidRequestError('max_staleness is 0 or more, and needs read_from="nearest"')
    return b"" if read_from == "leader" else b',"max_staleness_ms":%d' % min(staleness * 1000, 2**32 - 1)
