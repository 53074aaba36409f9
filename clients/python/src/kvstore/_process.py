"""What a client has in one process: its connections, and the callers that share them.

A fork may happen in C, without Python's handlers. So everything compares the process id before it uses a connection.
"""

import os
import threading
import time
from collections.abc import AsyncIterator, Hashable
from contextlib import asynccontextmanager
from typing import Any
from weakref import WeakSet, WeakValueDictionary

from ._errors import InvalidRequestError
from ._http import Connection
from ._seeds import Store
from ._waiting import Gate

_REQUESTS_MIN, _REQUESTS_MAX = 2, 128
_IDLE_SECONDS = 30


def check_not_forked(pid: int, what: str) -> None:
    if pid != os.getpid():
        raise InvalidRequestError(f"this {what} stays with the parent process after a fork: begin a new one")


class Process:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self.lock = threading.RLock()
        self.requests = Gate(_REQUESTS_MAX)
        self.gathering: dict[Hashable, Any] = {}  # The requests that further calls can join.
        self.feeds = WeakValueDictionary[Hashable, Any]()  # The streams that further watches can join.
        self._turns = WeakValueDictionary[Hashable, Gate]()
        self._idle: dict[Store, list[Connection]] = {}
        self._all = WeakSet[Connection]()
        self._is_closed = False
        self._halved_at = 0.0

    def end_request(self, began: float, *, was_limited: bool) -> None:
        """Rejections cost a store time too. So its pushback halves the requests, once for all that were in flight."""
        requests = self.requests
        if not was_limited:
            requests.limit = min(requests.limit + 1 / requests.limit, _REQUESTS_MAX)
        elif began > self._halved_at:
            requests.limit = max(min(requests.limit, requests.count) / 2, _REQUESTS_MIN)
            self._halved_at = time.monotonic()
        requests.leave()

    def connect(self, store: Store, *, is_fresh: bool) -> Connection:
        while not is_fresh and (connection := self._take_idle(store)):
            if time.monotonic() - connection.moved_at < _IDLE_SECONDS and connection.is_reusable():
                return connection
            connection.close()
        connection = Connection(store.family, store.machine, store.host, store.site.tls)
        with self.lock:
            self._all.add(connection)
        return connection

    def keep(self, store: Store, connection: Connection) -> None:
        with self.lock:
            idle = self._idle.setdefault(store, [])
            idle.append(connection)
            if self._is_closed or len(idle) > _REQUESTS_MAX or time.monotonic() - idle[0].moved_at > _IDLE_SECONDS:
                idle.pop(0).close()

    def drop_idle(self, store: Store) -> None:
        """After silence: they may lead to the same frozen store, or a firewall may have forgotten them."""
        while connection := self._take_idle(store):
            connection.close()

    def gate_of(self, subject: Hashable) -> Gate:
        """It lasts for as long as a caller has it."""
        with self.lock:
            return self._turns.setdefault(subject, Gate(1))

    def has_gate(self, subject: Hashable) -> bool:
        return subject in self._turns

    @asynccontextmanager
    async def turn(self, subject: Hashable, deadline: float) -> AsyncIterator[None]:
        """Runs the block of one caller after the other. At the deadline, a caller goes on without its turn."""
        gate = self.gate_of(subject)
        has_turn = await gate.enter(deadline)
        try:
            yield
        finally:
            if has_turn:
                gate.leave()

    def close(self) -> None:
        with self.lock:
            self._is_closed = True
            for connection in list(self._all):
                connection.interrupt()
            for store in list(self._idle):
                self.drop_idle(store)

    def _take_idle(self, store: Store) -> Connection | None:
        with self.lock:
            return idle.pop() if (idle := self._idle.get(store)) else None
