"""Bounds the attempts in flight while they queue in the cluster. The others wait here, where a timeout is definite."""

import math
import threading
import time

from ._turns import Turn, Turns

# So many are always sent. Their time is that of distance and disks, which waiting cannot shorten.
_LIGHT_COUNT_MAX = 8

# One measurement says nothing about a much greater load.
_GROWTH_MAX = 8

# An attempt may queue for this part of its time.
_QUEUE_PART = 1 / 4

# Waiting callers notice by themselves that a measurement has expired.
_LOOK_SECONDS = 1


class Window:
    def __init__(self, attempt_seconds: float) -> None:
        self._attempt_seconds = attempt_seconds
        self._lock = threading.RLock()
        self._waiting = Turns()
        self._flying: dict[Turn, int] = {}  # How many were in flight with each.
        self._light_seconds = 0.0
        self._last_seconds = 0.0
        self._last_at = 0.0
        self._count_max = math.inf

    async def enter(self, turn: Turn, *, urgent: bool) -> bool:
        """False = the deadline has come first. `leave` has to follow in any case."""
        with self._lock:
            if urgent or (self._count_max == math.inf and not self._waiting):
                self._flying[turn] = len(self._flying) + 1
                return True
            self._waiting.add(turn)
            self._admit()
        while not turn.is_set and (left := turn.deadline - time.monotonic()) > 0:
            if not await turn.wait(min(left, _LOOK_SECONDS)):
                with self._lock:
                    self._admit()
        return turn.is_set

    def leave(self, turn: Turn, seconds: float | None) -> None:
        """`seconds` is the time of a result. A failure says nothing about the queue."""
        with self._lock:
            self._waiting.discard(turn)
            count = self._flying.pop(turn, 0)
            if count and seconds is not None:
                self._note(count, seconds)
            self._admit()

    def _note(self, count: int, seconds: float) -> None:
        self._light_seconds = seconds if count <= _LIGHT_COUNT_MAX else min(self._light_seconds, seconds)
        self._last_seconds, self._last_at = seconds, time.monotonic()
        growth = _QUEUE_PART * self._attempt_seconds / max(1e-6, seconds - self._light_seconds)
        if growth >= _GROWTH_MAX and not self._waiting:
            self._count_max = math.inf
        else:
            # One result moves the limit by one attempt, since it may have been quick or slow by chance.
            self._count_max = min(self._count_max + 1, max(count * growth, len(self._flying), _LIGHT_COUNT_MAX))

    def _admit(self) -> None:
        while self._waiting:
            age = time.monotonic() - self._last_at
            count = len(self._flying) + 1
            # Without results the limit ends: the window may be full of calls to a region without a quorum.
            if count > self._count_max and age < 2 * self._attempt_seconds:
                return
            # Queueing counts twice, so that the last calls of an overload do not keep the queue full to their end.
            expected = self._last_seconds + (self._last_seconds - self._light_seconds)
            turn = self._waiting.peek(expected if self._flying and age < self._last_seconds else 0)
            if turn is None:
                return
            self._waiting.discard(turn)
            self._flying[turn] = count
            turn.set()
