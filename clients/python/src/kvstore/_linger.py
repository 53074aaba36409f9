"""Keeps gRPC's thread for the next call of a lone task.

grpcio starts a thread for the futures of a channel, and ends it with the last one. So a task that makes one call after
another would start a thread for each. That thread also runs a future's callbacks, and can wait in the last of them.
"""

import threading
from collections.abc import Callable

# No response on the channel is handled meanwhile.
_SECONDS = 0.01


class Linger:
    """Of one channel. Safe from any thread."""

    def __init__(self) -> None:
        self._wakes: list[Callable[[], None]] = []

    def after(self, notify: Callable[[], None], is_alone: Callable[[], bool]) -> None:
        """Runs on gRPC's thread. Tells the caller, and then waits for the next call if no other is in flight."""
        next_call = threading.Lock()
        next_call.acquire()
        # In this order, a call that begins meanwhile is either seen or ends the wait.
        self._wakes = [next_call.release]
        lingers = is_alone()
        notify()
        if lingers:
            next_call.acquire(timeout=_SECONDS)

    def end(self) -> None:
        """A call has begun."""
        try:
            wake = self._wakes.pop()
        except IndexError:
            return
        wake()
