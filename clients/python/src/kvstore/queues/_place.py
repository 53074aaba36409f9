"""Where an attempt runs. A job whose last write is rejected waits outside its slot, so that others can run."""

from contextlib import ExitStack

from .._errors import KvError

WAITING_MAX = 100


def is_rejection(cause: KvError) -> bool:
    """Whether the cause concerns only some keys, and may last for days."""
    return cause.kind in ("disk_full", "corrupt")


class Place:
    def __init__(self, waiting: set["Place"]) -> None:
        self.slot = ExitStack()  # What the job gives up when it begins to wait, or ends.
        self._waiting = waiting
        self._is_ended = False

    @property
    def has_left(self) -> bool:
        return self in self._waiting

    def try_leave(self) -> bool:
        """False = too many jobs of the worker wait already."""
        if self._is_ended or (self not in self._waiting and len(self._waiting) >= WAITING_MAX):
            return False
        self._waiting.add(self)
        self.slot.close()
        return True

    def end(self) -> None:
        self._is_ended = True
        self._waiting.discard(self)
        self.slot.close()
