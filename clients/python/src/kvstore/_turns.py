"""A queue of callers. The oldest goes first, or the newest while the oldest is short of time.

Served in their order under overload, all would be late. A turn only saves work, so no wait is without an end.
"""

import time
from collections import OrderedDict

from ._waiting import Signal

# In this last part of its timeout, a caller is short of time even if the work is quick.
_LAST_PART = 1 / 8

# The next piece of work may take so much longer than the last.
_MARGIN = 4 / 3


class Turn(Signal):
    """It is set when the caller may begin."""

    def __init__(self, deadline: float, timeout: float) -> None:
        super().__init__()
        self.deadline = deadline
        self.timeout = timeout


class Turns:
    """Its owner holds a lock around each use."""

    def __init__(self) -> None:
        self._waiting = OrderedDict[Turn, None]()

    def __bool__(self) -> bool:
        return bool(self._waiting)

    def add(self, turn: Turn) -> None:
        self._waiting[turn] = None
        if turn.deadline - time.monotonic() < turn.timeout / 2:
            self._waiting.move_to_end(turn, last=False)  # A retry must not hide the newest caller.

    def discard(self, turn: Turn) -> None:
        self._waiting.pop(turn, None)

    def peek(self, work_seconds: float) -> Turn | None:
        """Returns who is next; None = no caller that waits could finish in time."""
        if not self._waiting:
            return None
        now = time.monotonic()
        turn = next(iter(self._waiting))
        if turn.deadline - now < 2 * work_seconds + _LAST_PART * turn.timeout:
            turn = next(reversed(self._waiting))
        return turn if turn.deadline - now > min(turn.timeout / 2, _MARGIN * work_seconds) else None
