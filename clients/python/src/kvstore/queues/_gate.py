"""Which jobs of one client run together, over all its queues.

A job that may kill the process runs alone, so that the crash is surely its own. No job waits here for another for
longer than a minute.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from weakref import WeakKeyDictionary

from .. import aio

_WAIT_SECONDS_MAX = 60.0
_LOOK_SECONDS = 0.02


class Gate:
    """It polls, and so belongs to no event loop."""

    def __init__(self) -> None:
        self._running_count = 0
        self._closed_until = 0.0
        self._closed_by: object = None

    @asynccontextmanager
    async def passing(self, *, is_alone: bool, stopped: asyncio.Event) -> AsyncIterator[bool]:
        """False = the worker has stopped meanwhile."""
        while time.monotonic() < self._closed_until and not stopped.is_set():
            await asyncio.sleep(_LOOK_SECONDS)
        job = object()
        self._running_count += 1
        try:
            if is_alone and not stopped.is_set():
                deadline = time.monotonic() + _WAIT_SECONDS_MAX
                self._closed_by, self._closed_until = job, deadline + _WAIT_SECONDS_MAX
                while self._running_count > 1 and time.monotonic() < deadline and not stopped.is_set():
                    await asyncio.sleep(_LOOK_SECONDS)
                self._closed_until = time.monotonic() + _WAIT_SECONDS_MAX
            yield not stopped.is_set()
        finally:
            self._running_count -= 1
            if self._closed_by is job:
                self._closed_until = 0


_by_client = WeakKeyDictionary[aio.Client, Gate]()


def gate_of(client: aio.Client) -> Gate:
    return _by_client.setdefault(client, Gate())
