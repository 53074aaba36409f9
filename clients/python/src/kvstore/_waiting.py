"""Waiting, which is all that differs between the two clients.

The logic is written once, as coroutines that wait only through this module. Under asyncio such a wait suspends the
task. Under `run_blocking` it blocks the thread instead, so the coroutine needs no event loop.
"""

import asyncio
import math
import random
import select
import threading
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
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
        while self._waiters:
            with suppress(KeyError, RuntimeError):  # The waiter has left, or its event loop is closed.
                self._waiters.pop()()

    async def wait(self, seconds: float = math.inf) -> bool:
        """Returns whether the signal is set."""
        waiter = _Sleeper() if is_blocking.get() else _Suspension()
        self._waiters.add(waiter.wake)
        try:
            if not self.is_set:
                await waiter.wait(seconds)
        finally:
            self._waiters.discard(waiter.wake)
        return self.is_set


class _Sleeper:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lock.acquire()
        self.wake = self._lock.release

    async def wait(self, seconds: float) -> None:
        self._lock.acquire(timeout=max(0, seconds) if seconds < threading.TIMEOUT_MAX else -1)


class _Suspension:
    def __init__(self) -> None:
        self._woken = asyncio.get_running_loop().create_future()
        self._thread = threading.get_ident()

    def wake(self) -> None:
        if self._thread != threading.get_ident():
            self._woken.get_loop().call_soon_threadsafe(self.wake)
        elif not self._woken.done():
            self._woken.set_result(None)

    async def wait(self, seconds: float) -> None:
        timer = self._woken.get_loop().call_later(seconds, self.wake) if seconds < math.inf else None
        try:
            await self._woken
        finally:
            if timer is not None:
                timer.cancel()


async def wait_for_sockets(readers: list[int], writers: list[int], seconds: float) -> None:
    """Returns when one of them is ready, or the time has passed. Each writer is among the readers."""
    if is_blocking.get():
        return _poll(readers, writers, seconds)
    loop, waiter = asyncio.get_running_loop(), _Suspension()
    try:
        for reader in readers:
            loop.add_reader(reader, waiter.wake)
    except NotImplementedError:  # The default event loop of Windows.
        return await loop.run_in_executor(None, _poll, readers, writers, min(seconds, 0.05))
    try:
        for writer in writers:
            loop.add_writer(writer, waiter.wake)
        await waiter.wait(seconds)
    finally:
        for writer in writers:
            loop.remove_writer(writer)
        for reader in readers:
            loop.remove_reader(reader)


def _poll(readers: list[int], writers: list[int], seconds: float) -> None:
    if not hasattr(select, "poll"):
        select.select(readers, writers, writers, max(0, seconds))
        return
    sockets = select.poll()
    for one in readers:
        sockets.register(one, select.POLLIN | (select.POLLOUT if one in writers else 0))
    sockets.poll(max(0, seconds) * 1000)


async def let_others_join() -> None:
    """Runs the tasks that are ready."""
    if not is_blocking.get():
        await asyncio.sleep(0)


class Gate:
    """Lets a number of callers in. The oldest goes first, or the newest while the oldest is short of time."""

    def __init__(self, limit: float) -> None:
        self.count = 0
        self.limit = limit
        self._lock = threading.RLock()
        self._late_at: dict[Signal, float] = {}
        self._moved_at = 0.0

    async def enter(self, deadline: float, *, is_urgent: bool = False, stall: float = math.inf) -> bool:
        """False = the deadline has passed, or nobody has entered for `stall` seconds. After True, `leave` follows."""
        with self._lock:
            if self.count + 1 <= self.limit or is_urgent:
                self.count, self._moved_at = self.count + 1, time.monotonic()
                return True
            turn = Signal()
            self._late_at[turn] = (time.monotonic() + deadline) / 2
        try:
            while not turn.is_set and (left := min(deadline, self._moved_at + stall) - time.monotonic()) > 0:
                await turn.wait(left)
        except BaseException:
            if self._stop_waiting(turn):
                self.leave()
            raise
        return self._stop_waiting(turn)

    def leave(self) -> None:
        with self._lock:
            self.count -= 1
            while self._late_at and self.count + 1 <= self.limit:
                self.count, self._moved_at = self.count + 1, time.monotonic()
                oldest = next(iter(self._late_at))
                turn = next(reversed(self._late_at)) if self._late_at[oldest] < self._moved_at else oldest
                del self._late_at[turn]
                turn.set()

    def _stop_waiting(self, turn: Signal) -> bool:
        with self._lock:
            return self._late_at.pop(turn, None) is None


def is_interruptible() -> bool:
    """On the main thread, a signal's handler can raise between any two steps. An event loop defers that."""
    return is_blocking.get() and threading.current_thread() is threading.main_thread()


def run_blocking(coroutine: Coroutine[object, None, T]) -> T:
    """Runs a coroutine of this package to its end on the calling thread."""
    previous = is_blocking.set(True)
    try:
        coroutine.send(None)
    except StopIteration as finished:
        return cast(T, finished.value)
    finally:
        is_blocking.reset(previous)
    raise AssertionError("the coroutine has waited for something outside this module")


def run_in_thread(name: str, coroutine: Coroutine[object, None, None]) -> None:
    try:
        threading.Thread(target=copy_context().run, args=(run_blocking, coroutine), name=name, daemon=True).start()
    except RuntimeError:
        coroutine.close()
        raise


def back_off(attempt: int) -> float:
    return random.uniform(0, 0.002 * 2 ** min(attempt, 8))
