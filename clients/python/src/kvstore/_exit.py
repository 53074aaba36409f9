"""Keeps gRPC's finalizers from hanging the interpreter's exit.

Python ends daemon threads wherever they are, also while they hold the lock of a call or a channel. A finalizer that
takes that lock then waits forever. So objects that are still alive at the exit are never finalized.
"""

import atexit
import ctypes
from contextlib import suppress
from typing import TypeVar
from weakref import WeakSet

T = TypeVar("T")


class _Survivors:
    def __init__(self) -> None:
        self._alive = WeakSet[object]()
        self._is_exiting = False

    def add(self, value: T) -> T:
        self._alive.add(value)
        if self._is_exiting:
            self.on_exit()
        return value

    def on_exit(self) -> None:
        self._is_exiting = True
        with suppress(KeyError):
            while True:
                ctypes.pythonapi.Py_IncRef(ctypes.py_object(self._alive.pop()))


_survivors = _Survivors()
atexit.register(_survivors.on_exit)
outlive_exit = _survivors.add
