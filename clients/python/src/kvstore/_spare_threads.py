"""Threads that stay briefly for further work: starting one costs a busy event loop as much as several calls.

A ThreadPoolExecutor does not fit. Its threads never end, delay the interpreter's exit, and are missed after a fork.
"""

import os
from collections.abc import Coroutine
from contextlib import suppress

from ._waiting import Signal, run_in_thread

Work = Coroutine[object, None, None]


class _Spare(Signal):
    """It is set once it has its work."""

    work: Work


class SpareThreads:
    """Safe from any thread. A spare belongs to whoever removes it from the list."""

    def __init__(self, name: str, idle_seconds: float) -> None:
        self._name = name
        self._idle_seconds = idle_seconds
        self._spares_by_pid: dict[int, list[_Spare]] = {}

    def run(self, work: Work) -> None:
        """Starts the work at once. Raises RuntimeError if it needs a new thread, and none can be started."""
        spares = self._spares_by_pid.setdefault(os.getpid(), [])
        try:
            spare = spares.pop()
        except IndexError:
            run_in_thread(self._name, self._serve(work, spares))
            return
        spare.work = work
        spare.set()

    async def _serve(self, work: Work, spares: list[_Spare]) -> None:
        while True:
            await work
            spare = _Spare()
            spares.append(spare)
            if not await spare.wait(self._idle_seconds):
                with suppress(ValueError):  # It has just been taken.
                    spares.remove(spare)
                    return
                await spare.wait()
            work = spare.work
