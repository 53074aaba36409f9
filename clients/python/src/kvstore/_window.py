"""Bounds the attempts in flight while they queue in the cluster. The others wait here, where a timeout is definite."""

import math
import threading
import time

from ._turns import Turn, Turns

# So many are always sent. Their time is that of distance and disks, which waiting cannot shorten.
_LIGHT_COUNT_MAX = 8

# An attempt may queue for this part of the time that it can spare.
_QUEUE_PART = 1 / 4

# Queueing below this part of an attempt's time limits nothing.
_NOTICEABLE_PART = 1 / 32

# A measurement says little about a greater load.
_GROWTH_MAX = 2

# The means are over so many results and a quarter of the window.
_MEAN_COUNT_MIN = 8


class Window:
    def __init__(self, attempt_seconds: float) -> None:
        self._attempt_seconds = attempt_seconds
        self._lock = threading.RLock()
        self._waiting = Turns()
        self._flying: dict[Turn, int] = {}  # How many were in flight with each.
        self._light_seconds = math.inf
        self._mean_queued_seconds = 0.0
        self._mean_count = 0.0
        self._is_queueing = False
        self._overloaded_until = 0.0

    async def enter(self, turn: Turn, *, urgent: bool) -> bool:
        """False = the deadline has come first. `leave` has to follow in any case."""
        with self._lock:
            if urgent or not (self._waiting or self._is_queueing):
                self._flying[turn] = len(self._flying) + 1
                return True
            self._waiting.add(turn)
            self._admit()
        if not turn.is_set and not await turn.wait(turn.deadline - time.monotonic()):
            self._overloaded_until = time.monotonic() + turn.timeout
        return turn.is_set

    def leave(self, turn: Turn, seconds: float | None) -> None:
        """`seconds` is the time of a result. A failure says nothing about the queue."""
        with self._lock:
            count = self._flying.pop(turn, 0)
            if not count:
                self._waiting.discard(turn)
            elif seconds is not None:
                self._note(count, seconds)
            self._admit()

    def _note(self, count: int, seconds: float) -> None:
        # The first attempts of a wave are no light load: they wait behind the waves of other clients.
        was_light = count <= _LIGHT_COUNT_MAX and (not self._is_queueing or len(self._flying) < _LIGHT_COUNT_MAX)
        self._light_seconds = seconds if was_light else min(self._light_seconds, seconds)
        queued = seconds - self._light_seconds
        weight = 1 / (len(self._flying) / 4 + _MEAN_COUNT_MIN)
        self._mean_queued_seconds += weight * (queued - self._mean_queued_seconds)
        self._mean_count += weight * (count - self._mean_count)
        is_noticeable = self._mean_queued_seconds > _NOTICEABLE_PART * self._attempt_seconds
        self._is_queueing = is_noticeable or bool(self._waiting)

    def _has_room(self, turn: Turn) -> bool:
        count = len(self._flying) + 1
        if count <= _LIGHT_COUNT_MAX or not self._is_queueing:
            return True
        growth = count / self._mean_count
        left = turn.deadline - time.monotonic()
        queue_seconds_max = _QUEUE_PART * (min(self._attempt_seconds, left) - self._light_seconds)
        if time.monotonic() < self._overloaded_until:
            # The calls that an overload has left behind keep the cluster busy, but its queue short.
            queue_seconds_max *= left / turn.timeout
        return growth <= _GROWTH_MAX and growth * self._mean_queued_seconds <= queue_seconds_max

    def _admit(self) -> None:
        while self._waiting:
            # An idle cluster gets any call that has time left, which shows how long it takes now.
            is_known = self._flying and self._is_queueing
            turn = self._waiting.peek(self._light_seconds + self._mean_queued_seconds if is_known else 0)
            if turn is None or not self._has_room(turn):
                return
            self._waiting.discard(turn)
            self._flying[turn] = len(self._flying) + 1
            turn.set()
