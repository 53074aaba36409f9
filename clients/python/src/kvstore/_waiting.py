"""Waiting, which is all that differs between the two clients.

The logic is written once, as coroutines that wait only for a Signal. Under asyncio such a wait suspends the task.
Under `run_blocking` it blocks the thread instead, so the coroutine needs no event loop.
"""

import asyncio
import random
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar, copy_context
from typing import TypeVar, cast

T = TypeVar("T")

is_blocking = ContextVar("kvstore.is_blocking", default=False)


class Signal:
    """An event that any thread can set once, and that threads, greenlets and tasks can wait for."""

    def __init__(self) -> None:
        self.is_set = False
        self._waiters: set[Callable[[], object]] = set()

    def set(self) -> None:
        self.is_set = True
        for wake in self._waiters.copy():
            with suppress(RuntimeError):  # The waiter's event loop is closed.
                wake()

    async def wait(self, seconds: float = float("inf")) -> bool:
        """Returns whether the signal is set."""
        timeout = max(0, seconds) if seconds < threading.TIMEOUT_MAX else None
        if is_blocking.get():
            self._block(timeout)
        else:
            await self._suspend(timeout)
        return self.is_set

    def _block(self, timeout: float | None) -> None:
        event = threading.Event()
        with self._waking(event.set):
            event.wait(timeout)

    async def _suspend(self, timeout: float | None) -> None:
        loop = asyncio.get_running_loop()
        woken = loop.create_future()
        timer = None if timeout is None else loop.call_later(timeout, _wake, woken)
        try:
            with self._waking(lambda: loop.call_soon_threadsafe(_wake, woken)):
                await woken
        finally:
            if timer is not None:
                timer.cancel()

    @contextmanager
    def _waking(self, wake: Callable[[], object]) -> Iterator[None]:
        self._waiters.add(wake)
        try:
            if self.is_set:
                wake()
            yield
        finally:
            self._waiters.discard(wake)


def _wake(woken: "asyncio.Future[None]") -> None:
    if not woken.done():
        woken.set_result(None)


def run_blocking(coroutine: Coroutine[object, None, T]) -> T:
    """Runs a coroutine of this package to its end on the calling thread."""
    previous = is_blocking.set(True)
    try:
        coroutine.send(None)
    except StopIteration as finished:
        return cast(T, finished.value)
    finally:
        is_blocking.reset(previous)
    raise AssertionError("the coroutine waited for something other than a Signal")


def run_in_thread(name: str, coroutine: Coroutine[object, None, None]) -> None:
    threading.Thread(target=copy_context().run, args=(run_blocking, coroutine), name=name, daemon=True).start()


def back_off(attempt: int) -> float:
    return random.uniform(0, 0.002 * 2 ** min(attempt, 8))
