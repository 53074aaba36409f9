"""Views: snapshot reads of a range."""

import os
from collections.abc import Iterable
from contextlib import suppress

from ._errors import InvalidRequestError, KvError
from ._exchange import Route
from ._scan import keys_field, to_keys
from ._session import Session
from ._values import Data, Entry, KeyRange, bytes_in, range_of, to_entries
from ._waiting import Signal, run_in_thread

_OPEN = Route("POST /v1/views/open?")
_READ = Route("POST /v1/views/read?")
_KEEP = Route("POST /v1/views/keep?", is_urgent=True)
_CLOSE = Route("POST /v1/views/close?", is_urgent=True)

# Stores end a view after 20 s without a word.
_KEEP_SECONDS = 5


class OpenView:
    def __init__(self, session: Session, handle: str, cursor: str) -> None:
        self.cursor = cursor
        self._session = session
        self._handle = b'"view":"%b"' % handle.encode()
        self._pid = os.getpid()
        self._closed = Signal()

    @staticmethod
    async def open(session: Session, bounds: KeyRange) -> "OpenView":
        opened = await session.call(_OPEN, b"{%b}" % range_of(bounds))
        view = OpenView(session, opened["view"], opened["cursor"])
        run_in_thread("kvstore-view", view._keep())
        return view

    async def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        wanted = to_keys(keys)
        found: dict[bytes, bytes] = {}
        left = sorted(set(wanted))
        while left:
            rows, rest = await self._read(field := keys_field(left, 0))
            found |= {row.key: row.value for row in rows}
            left = left[field.count(b",") :] if rest is None else [key for key in left if key >= rest]
        return [found.get(key) for key in wanted]

    async def scan(self, bounds: KeyRange) -> tuple[list[Entry], KeyRange | None]:
        """Returns a page, and the range that is left."""
        rows, rest = await self._read(range_of(bounds))
        return rows, None if rest is None else KeyRange(rest, bounds.end)

    async def close(self) -> None:
        self._closed.set()
        if self._pid == os.getpid():
            await self._tell(_CLOSE, seconds=1)

    async def _read(self, fields: bytes) -> tuple[list[Entry], bytes | None]:
        if self._closed.is_set:
            raise InvalidRequestError("the view is closed: use it only inside its block")
        page = await self._session.call(_READ, b"{%b,%b}" % (self._handle, fields))
        return to_entries(page["rows"]), bytes_in(page, "next") if "next" in page else None

    async def _keep(self) -> None:
        while not await self._closed.wait(_KEEP_SECONDS) and self._pid == os.getpid():
            await self._tell(_KEEP, _KEEP_SECONDS)

    async def _tell(self, route: Route, seconds: float) -> None:
        with suppress(KvError):  # The view expires by itself, and its next read says so.
            await self._session.run(self._session.new_call(route, b"{%b}" % self._handle, timeout=seconds))
