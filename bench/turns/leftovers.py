"""Ends the processes that a program leaves running, also those that have left its session."""

import contextlib
import ctypes
import os
import signal
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

STOP_SECONDS = 10
_PR_SET_CHILD_SUBREAPER = 36


@contextlib.contextmanager
def ending_leftovers() -> Iterator[None]:
    """Within the block, orphans become children of this process. So none is missed, whatever it is doing."""
    earlier = set(_children_by_parent()[os.getpid()])
    _adopt_orphans(1)
    try:
        yield
    finally:
        _end_descendants(earlier)
        _adopt_orphans(0)


def _adopt_orphans(flag: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(flag), 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot adopt the processes that a program leaves")


def _children_by_parent() -> dict[int, list[int]]:
    children: dict[int, list[int]] = defaultdict(list)
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            after_name = stat.read_bytes().rpartition(b")")[2]
            children[int(after_name.split()[1])].append(int(stat.parent.name))
    return children


def _descendants(spared_children: set[int]) -> list[int]:
    children = _children_by_parent()
    found = [pid for pid in children[os.getpid()] if pid not in spared_children]
    for pid in found:
        found.extend(children[pid])
    return found


def _end_descendants(spared_children: set[int]) -> None:
    deadline = time.monotonic() + STOP_SECONDS
    asked: set[int] = set()
    while pids := _descendants(spared_children):
        is_late = time.monotonic() > deadline
        for pid in pids:
            with contextlib.suppress(ProcessLookupError, ChildProcessError):
                if is_late or pid not in asked:
                    os.kill(pid, signal.SIGKILL if is_late else signal.SIGTERM)
                os.waitpid(pid, os.WNOHANG)
        asked.update(pids)
        time.sleep(0.1)
