"""Lets the callers of one client try a conditional write of a key one after the other.

Tried together, all but one would fail, and each failure is replicated. The writes still have their conditions.
"""

import threading
import time
from dataclasses import dataclass, field

from ._turns import Turn, Turns

# When no turn has ended for so long, callers continue without one. The holder may be waiting for one of them.
_STALL_SECONDS = 1.5


@dataclass
class _Line:
    holder: Turn
    moved: float = field(default_factory=time.monotonic)
    waiting: Turns = field(default_factory=Turns)


class KeyTurns:
    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._lines: dict[bytes, _Line] = {}

    def is_taken(self, key: bytes) -> bool:
        return key in self._lines

    async def take(self, key: bytes, turn: Turn) -> bool:
        """Waits at most until the turn's deadline; False = it did not have to. `end` has to follow in any case."""
        with self._lock:
            line = self._lines.setdefault(key, _Line(turn))
            if line.holder is turn:
                return False
            line.waiting.add(turn)
        while not turn.is_set and (left := min(turn.deadline, line.moved + _STALL_SECONDS) - time.monotonic()) > 0:
            await turn.wait(left)
        with self._lock:
            line.waiting.discard(turn)
        return True

    def end(self, key: bytes, turn: Turn) -> None:
        with self._lock:
            if (line := self._lines.get(key)) is None:
                return
            line.waiting.discard(turn)
            if line.holder is not turn:
                return
            if (successor := line.waiting.peek(work_seconds=0)) is None:
                del self._lines[key]
                return
            line.waiting.discard(successor)
            line.holder, line.moved = successor, time.monotonic()
            successor.set()
