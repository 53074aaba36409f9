"""Which jobs of one client run together, over all its queues.

A job that may kill the process runs alone, so that the crash is surely its own.
"""

import asyncio
import time
from contextlib import ExitStack
from weakref import WeakKeyDictionary

from .. import aio

# A job that has waited so long for the others runs beside them.
_WAIT_SECONDS_MAX = 60.0
_LOOK_SECONDS = 0.02


class Gate:
    """It polls, and so belongs to no event loop."""

    def __init__(self) -> None:
        self._running_count = 0
        self._closed_by: object = None

    async def enter(self, until: ExitStack, *, wants_alone: bool, stopped: asyncio.Event) -> bool:
        """Returns whether the job is alone. It does not wait once the worker has stopped."""
        while self._closed_by is not None and not stopped.is_set():
            await asyncio.sleep(_LOOK_SECONDS)
        job = object()
        self._running_count += 1
        until.callback(self._leave, job)
        if wants_alone and not stopped.is_set():
            self._closed_by = job
            deadline = time.monotonic() + _WAIT_SECONDS_MAX
            while self._running_count > 1 and time.monotonic() < deadline and not stopped.is_set():
                await asyncio.sleep(_LOOK_SECONDS)
            if self._running_count > 1:
                self._closed_by = None
        return self._closed_by is job

    def _leave(self, job: object) -> None:
        self._running_count -= 1
        if self._closed_by is job:
            self._closed_by = None


_by_client = WeakKeyDictionary[aio.Client, Gate]()


def gate_of(client: aio.Client) -> Gate:
    return _by_client.setdefault(client, Gate())
