"""The reads of one worker. It scans the lanes in turn, and waits on a watch when they are empty."""

import asyncio
import time
from contextlib import aclosing

from .. import aio
from .._errors import KvError
from ._board import Board, Offer
from ._layout import LANE_COUNT, Keys
from ._outages import Outages

# The watch ends after so many changes during which the worker was never idle.
_BUSY_CHANGES_MAX = 1000


class Finder:
    def __init__(self, client: aio.Client, keys: Keys, board: Board, outages: Outages, concurrency: int) -> None:
        self._client = client
        self._keys = keys
        self._board = board
        self._outages = outages
        self._page_rows = min(max(2 * concurrency, 16), 256)  # A page begins with the jobs that run here.
        self._woken = asyncio.Event()
        self._watch: asyncio.Task[None] | None = None
        self._is_watched = False
        self._busy_changes = 0

    async def next(self) -> Offer:
        """Waits for a job, through outages."""
        empty_scans = 0
        while (job := self._board.take()) is None:
            try:
                # Far from the cluster, the first lane is due again before the last one is scanned.
                if empty_scans >= LANE_COUNT:
                    await self._start_watch()
                empty_scans += 1
                lane = self._board.begin_scan(is_watched=self._is_watched)
                await (self._wait() if lane is None else self._scan(lane))
            except KvError as cause:
                self._board.on_outage()
                self._board.scan_all()
                await self._outages.pause(cause)
        return job

    def wake(self) -> None:
        self._woken.set()

    async def aclose(self) -> None:
        if self._watch is not None:
            self._watch.cancel()
            await asyncio.gather(self._watch, return_exceptions=True)

    async def _scan(self, lane: int) -> None:
        token = None
        while True:
            began = time.monotonic()
            page = await self._client.scan_page(self._keys.lane(lane), token=token, limit=self._page_rows)
            self._board.on_outage(time.monotonic() - began)
            token = page.token
            if not self._board.on_page(lane, page.rows, has_more=token is not None):
                return

    async def _start_watch(self) -> None:
        if self._watch is not None and self._watch.done():
            ended, self._watch = self._watch, None
            await ended
        if self._watch is None:
            self._busy_changes = 0
            self._watch = asyncio.create_task(self._follow())

    async def _wait(self) -> None:
        self._busy_changes = 0
        await self._start_watch()
        self._woken.clear()
        timer = asyncio.get_running_loop().call_later(self._board.until_next_scan(), self.wake)
        try:
            await self._woken.wait()
        finally:
            timer.cancel()

    async def _follow(self) -> None:
        try:
            async with aclosing(self._client.watch(self._keys.prefix, from_now=True)) as batches:
                async for batch in batches:
                    self._busy_changes += len(batch.changes)
                    if self._busy_changes > _BUSY_CHANGES_MAX:
                        return
                    if batch.is_current and not self._is_watched:
                        self._is_watched = True
                        self._board.scan_all()  # Scans find the jobs from before the watch.
                    self._board.on_changes(batch.changes)
                    self.wake()
        finally:
            self._is_watched = False
            self._board.scan_all()
            self.wake()
