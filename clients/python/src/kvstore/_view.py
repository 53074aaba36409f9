"""Views: snapshot reads of a range."""

import os
from collections.abc import Iterable
from contextlib import suppress

from ._errors import InvalidRequestError, KvError
from ._exchange import Route
from ._scan import Scan, multi_get, to_keys
from ._session import Session
from ._values import Data, Entry, KeyRange, range_of
from ._waiting import Signal, run_in_thread

_OPEN = Route("POST /v1/views/open?")
_KEEP = Route("POST /v1/views/keep?", is_urgent=True)
_CLOSE = Route("POST /v1/views/close?", is_urgent=True)

# Stores end a view after 20 s without a word.
_KEEP_SECONDS = 5


class OpenView:
    def __init__(self, session: Session, handle: str, cursor: str) -> None:
        self.cursor = cursor
        self._session = session
        self._handle = handle
        self._field = b'"view":"%b"' % handle.encode()
        self._pid = os.getpid()
        self._closed = Signal()

    @staticmethod
    async def open(session: Session, bounds: KeyRange) -> "OpenView":
        opened = await session.call(_OPEN, b"{%b}" % range_of(bounds))
        view = OpenView(session, opened["view"], opened["cursor"])
        run_in_thread("kvstore-view", view._keep())
        return view

    async def multi_get(self, keys: Iterable[Data]) -> list[bytes | None]:
        self._check_open()
        entries = await multi_get(self._session, to_keys(keys), b"," + self._field)
        return [entry.value if entry else None for entry in entries]

    def new_scan(self, prefix: Data | KeyRange | None, start: Data, end: Data) -> Scan:
        return Scan(self._session, prefix, start, end, b"", None, self._handle)

    async def next(self, scan: Scan) -> list[Entry]:
        """Returns the next rows; none = the scan has ended."""
        self._check_open()
        return await scan.next()

    async def close(self) -> None:
        self._closed.set()
        if self._pid == os.getpid():
            await self._tell(_CLOSE, seconds=1)

    def _check_open(self) -> None:
        if self._closed.is_set:
            raise InvalidRequestError("the view is closed: use it only inside its block")

    async def _keep(self) -> None:
        while not await self._closed.wait(_KEEP_SECONDS) and self._pid == os.getpid():
            await self._tell(_KEEP, _KEEP_SECONDS)

    async def _tell(self, route: Route, seconds: float) -> None:
        with suppress(KvError):  # The view expires by itself, and its next read says so.
            await self._session.run(self._session.new_call(route, b"{%b}" % self._field, timeout=seconds))
