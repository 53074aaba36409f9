"""Locks: waiting, acquisition and release."""

import os
import socket
import time
from contextlib import closing

from ._connection import Connection
from ._errors import LockLostError, LockTimeoutError, UnavailableError
from ._lease import ABORT_SECONDS, Lease
from ._lock_queue import LockQueue
from ._proto import kv_pb2 as pb
from ._turns import Turn
from ._values import Data, Duration, to_bytes, to_seconds
from ._watch import Watch


class Lock:
    """A held lock. `token` is its fencing token, which increases with every acquisition."""

    def __init__(self, lease: Lease) -> None:
        self.name = lease.key
        self.token = lease.revision
        self._lease = lease

    @property
    def is_held(self) -> bool:
        """False as soon as another caller may hold the lock, and in a child process."""
        return self._lease.is_held


def lost_in_block(lease: Lease) -> LockLostError:
    return LockLostError(f"the lock {lease.key!r} was lost before the block ended: {lease.cause_of_loss}")


class LockAttempt:
    """One call that wants a lock."""

    def __init__(self, connection: Connection, name: Data, *, ttl: Duration, wait: Duration, owner: str | None) -> None:
        self._connection = connection
        self._name = to_bytes(name)
        self._ttl = to_seconds(ttl)
        self._deadline = time.monotonic() + to_seconds(wait)
        self._owner = owner or f"{socket.gethostname()}/{os.getpid()}"
        self._queue = LockQueue(connection, self._name)

    async def acquire(self, *, fair: bool) -> Lease:
        must_queue = fair and await self._queue.find_predecessor()
        if not must_queue and (lease := await self._try_take()):
            return lease
        try:
            if fair and time.monotonic() < self._deadline:
                await self._queue.join(self._ttl, self._owner)
            return await self._wait_and_take()
        except BaseException:
            if self._queue.ticket is not None:
                await self._queue.ticket.release(ABORT_SECONDS)
            raise

    async def _wait_and_take(self) -> Lease:
        may_be_free = False
        while True:
            if self._queue.ticket is not None and (predecessor := await self._queue.find_predecessor()):
                await self._wait_until_absent(predecessor)
                may_be_free = True
                continue
            if not may_be_free:
                await self._wait_until_absent(self._name)
            if lease := await self._try_take_in_turn():
                lease.ticket = self._queue.ticket
                return lease
            may_be_free = False

    async def _try_take_in_turn(self) -> Lease | None:
        """A release wakes all callers that wait without a ticket. Only one of this client needs to write."""
        turns, turn = self._connection.key_turns, Turn(self._deadline, timeout=0)
        try:
            if await turns.take(self._name, turn) and (await self._connection.read(self._name)).found:
                return None
            return await self._try_take()
        finally:
            turns.end(self._name, turn)

    async def _try_take(self) -> Lease | None:
        lease = Lease(self._connection, self._name, self._ttl, self._owner)
        return lease if await lease.take() else None

    async def _wait_until_absent(self, key: bytes) -> None:
        request = pb.WatchRequest(start_key=key, end_key=key + b"\0")
        with closing(Watch(self._connection, request, self._deadline - time.monotonic())) as watch:
            try:
                while batch := await watch.next():
                    if batch.changes and batch.changes[-1].kind != "put":
                        return
            except UnavailableError:
                if time.monotonic() < self._deadline:
                    raise
        if self._connection.closed.is_set:
            raise UnavailableError(f"the wait for the lock {self._name!r} has ended: the client is closed")
        if watch.outage:
            raise LockTimeoutError(f"the lock {self._name!r} was held when a store last responded: {watch.outage}")
        raise LockTimeoutError(f"the lock {self._name!r} is held by another caller")
