"""The process-wide state of gRPC, under fork and gevent.

A child that inherits a running gRPC hangs, or takes its parent's events. gRPC stops when its last channel closes. So
all channels close before a fork, and both processes open new ones on demand. The parent's calls and watches continue
as after any broken connection.
"""

import atexit
import functools
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from weakref import WeakSet

import grpc

from ._errors import InvalidRequestError

# gRPC usually stops within milliseconds, but never while another library has a channel. A channel that is closed while
# it connects can keep gRPC running until the timeout for connecting, so a new channel gets a moment to finish.
CONNECT_SECONDS_MAX = 5
_STOP_SECONDS_MAX = CONNECT_SECONDS_MAX + 2
_CHANNEL_SECONDS_MIN = 0.1
_LOOKUP_SECONDS_MAX = 0.2
_POLL_SECONDS = 0.002
_GRPC_THREAD_NAMES = (b"grpc_", b"event_engine", b"lifeguard", b"timer_manager", b"default-exec", b"resolver-exec")


class Process:
    """It uses no lock: one that was created before gevent patches the process would not exclude greenlets."""

    def __init__(self) -> None:
        self._channels = WeakSet[grpc.Channel]()
        self._callers = set[object]()
        self._lookups = set[object]()
        self._forking_threads = set[int]()
        self._may_run_grpc = False
        self._last_opened = 0.0
        self._has_failed_to_stop = False
        self._has_inherited_grpc = False

    def open(self, create: Callable[[], grpc.Channel]) -> grpc.Channel:
        if self._has_inherited_grpc:
            raise InvalidRequestError(
                "gRPC could not be stopped for the fork, as when another library uses it: start this process with "
                "multiprocessing's 'spawn' or without gunicorn's --preload, or close other gRPC channels first"
            )
        if uses_gevent():
            _adapt_to_gevent()
        with self.calling_grpc():
            self._may_run_grpc = True
            _avoid_shared_epoll()
            channel = create()
            self._last_opened = time.monotonic()
            self._channels.add(channel)
            _precede_fork_handler_of_grpc()
            return channel

    def is_open(self, channel: grpc.Channel) -> bool:
        return channel in self._channels

    def close_channels(self) -> None:
        with suppress(KeyError):
            while True:
                self._channels.pop().close()

    def calling_grpc(self) -> AbstractContextManager[None]:
        """The block and a fork wait for each other."""
        return self._between_forks(self._callers)

    def looking_up(self) -> AbstractContextManager[None]:
        """A fork waits briefly, so as not to copy the resolver's locks. A longer lookup only waits for the network."""
        return self._between_forks(self._lookups)

    @contextmanager
    def _between_forks(self, callers: set[object]) -> Iterator[None]:
        caller = object()
        try:
            callers.add(caller)
            while self._forking_threads:
                callers.discard(caller)
                time.sleep(_POLL_SECONDS)
                callers.add(caller)
            yield
        finally:
            callers.discard(caller)

    def before_fork(self) -> None:
        if threading.get_ident() in self._forking_threads:
            return
        self._forking_threads.add(threading.get_ident())
        # A pool of workers pays only once for the full wait, unless a client has connected in between.
        is_futile = self._has_failed_to_stop and not self._channels
        deadline = time.monotonic() + (0 if is_futile else _STOP_SECONDS_MAX)
        while not self._try_stop_grpc() and time.monotonic() < deadline:
            time.sleep(_POLL_SECONDS)
        self._has_failed_to_stop = self._may_run_grpc
        deadline = time.monotonic() + _LOOKUP_SECONDS_MAX
        while self._lookups and time.monotonic() < deadline:
            time.sleep(_POLL_SECONDS)

    def after_fork_in_parent(self) -> None:
        self._forking_threads.discard(threading.get_ident())

    def after_fork_in_child(self) -> None:
        grpc_handles_forks = os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("1", "true", "yes")
        self._has_inherited_grpc |= self._may_run_grpc and not grpc_handles_forks
        self._callers.clear()
        self._lookups.clear()
        self._forking_threads.clear()

    def _try_stop_grpc(self) -> bool:
        if self._channels and time.monotonic() - self._last_opened > _CHANNEL_SECONDS_MIN:
            self.close_channels()
        if self._callers or self._channels or (self._may_run_grpc and _has_grpc_threads()):
            return False
        self._may_run_grpc = False
        return True


def check_not_forked(pid: int, what: str) -> None:
    if pid != os.getpid():
        raise InvalidRequestError(f"this {what} belongs to the parent process: start a new one after the fork")


def uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def _has_grpc_threads() -> bool:
    """gRPC stops in the background, and has no call that reports the end. Only Linux lists the threads."""
    if not os.path.isdir("/proc/self/task"):
        return False
    try:
        threads = [thread for thread in Path("/proc/self/task").iterdir() if thread.name != str(os.getpid())]
        return any((thread / "comm").read_bytes().startswith(_GRPC_THREAD_NAMES) for thread in threads)
    except OSError:
        return True  # A thread has just ended, so the list may be incomplete.


def _avoid_shared_epoll() -> None:
    """An older gRPC keeps its epoll descriptor when it stops, so that parent and child would share it."""
    version = tuple(map(int, grpc.__version__.split(".")[:2]))
    if sys.platform == "linux" and version < (1, 62):
        os.environ.setdefault("GRPC_POLL_STRATEGY", "poll")


@functools.cache
def _precede_fork_handler_of_grpc() -> None:
    """With GRPC_ENABLE_FORK_SUPPORT, gRPC pauses threads that closing needs. The handler registered last runs first."""
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=process.before_fork)


@functools.cache
def _adapt_to_gevent() -> None:
    from grpc.experimental.gevent import init_gevent

    init_gevent()
    # The finalizer of an open channel would run after gevent has stopped.
    atexit.register(process.close_channels)


process = Process()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=process.before_fork,
        after_in_parent=process.after_fork_in_parent,
        after_in_child=process.after_fork_in_child,
    )
