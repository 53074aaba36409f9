"""Locks. A thread renews and releases each, so neither a cancellation nor a blocked event loop leaves that undone."""

import logging
import os
import secrets
import socket
import time
from contextlib import nullcontext, suppress

from ._errors import InDoubtError, KvError, LockLostError, LockTimeoutError, ReadOnlyError, UnavailableError
from ._exchange import Call, Route
from ._http import Message
from ._lease import Lease, read_clocks
from ._session import RENEW, Session
from ._values import Data, Duration, field_of, to_bytes, to_json, to_seconds, to_ttl_ms
from ._waiting import Signal, run_in_thread

_ACQUIRE = Route("POST /v1/acquire?", is_lasting=True)

# The first poll is short. Its end shows that a store is reachable, and brings the ticket.
_FIRST_POLL_SECONDS = 1
_POLL_SECONDS = 30

_OUTAGES = (ReadOnlyError, UnavailableError, InDoubtError)
_OUTAGE_SECONDS = 0.5

# How long a caller that fails or is cancelled waits for the release, which then continues in the background.
_ABORT_SECONDS = 1

_log = logging.getLogger("kvstore")


class Lock:
    """A held lock. `token` is its fencing token, which increases with every acquisition."""

    def __init__(self, holder: "Holder", token: int, lease: Lease) -> None:
        self.name = holder.name
        self.token = token
        self._holder, self._lease = holder, lease

    @property
    def is_held(self) -> bool:
        """False as soon as another caller may hold the lock, and in a child process."""
        return not self._holder.released.is_set and self._lease.seconds_left > 0

    def _lost(self, when: str) -> LockLostError:
        return LockLostError(f"the lock {self.name!r} {when}: {self._lease.cause_of_loss}")


class Holder:
    """One caller that wants a lock, and then holds it."""

    def __init__(self, session: Session, name: Data, ttl: Duration, wait: Duration, owner: str | None, fair: bool):
        self.name, self.mark = to_bytes(name), secrets.token_hex(8).encode()
        self.released = Signal()
        self._session, self._pid, self._is_fair = session, os.getpid(), bool(fair)
        self._ttl, self._deadline = to_seconds(ttl), time.monotonic() + to_seconds(wait)
        owner = owner or f"{socket.gethostname()}/{os.getpid()}"
        self._fields = b'%b,"owner":%b,"holder":"%b"' % (field_of(b"key", self.name), to_json(owner), self.mark)
        self._ttl_field = b'"ttl_ms":%d' % to_ttl_ms(ttl)
        self._ticket: str | None = None
        self._open_poll: Call | None = None  # It may yet take the lock.
        self._was_deleted: bool | None = None
        self._ended = Signal()

    async def acquire(self) -> Lock:
        # A release wakes all callers without a ticket. Only one of this process needs to ask.
        turn = nullcontext() if self._is_fair else self._session.process().turn(self.name, self._deadline)
        try:
            async with turn:
                lock = await self._poll_until_held()
            run_in_thread("kvstore-lock", self._keep(lock))
            return lock
        except BaseException:
            if (self._open_poll or self._ticket) and self._pid == os.getpid():
                run_in_thread("kvstore-lock", self._give_up())
                await self._ended.wait(_ABORT_SECONDS)
            raise

    async def release(self, lock: Lock) -> bool:
        """Returns whether the lock was held until now. If the cluster is unreachable, the key expires by itself."""
        was_held = lock.is_held
        if self._pid == os.getpid():
            self.released.set()
            await self._ended.wait(2 * self._timeout)  # A renewal may be in progress before the delete.
        # After a switchover, the delete frees the new site's copy of the key.
        return was_held if self._was_deleted is None or lock._lease.has_left_site else self._was_deleted

    @property
    def _timeout(self) -> float:
        return min(self._ttl / 2, self._session.timeout)

    async def _poll_until_held(self) -> Lock:
        seconds, outage = _FIRST_POLL_SECONDS, ""
        while True:
            sent, moves = read_clocks(), self._session.sites.moves
            until = min(self._deadline, sent[0] + seconds)
            try:
                result, outage = await self._poll(until), ""
            except _OUTAGES as error:
                self._session.check_open()
                if seconds == _FIRST_POLL_SECONDS or error.kind == "replaced":
                    raise
                result, outage = {}, str(error)
                await self._session.closed.wait(_OUTAGE_SECONDS)
            if "token" in result:
                renewal = b'{"op":"renew_lock",%b,%b' % (self._fields, self._ttl_field)
                lease = Lease(self._session, f"the lock {self.name!r}", self._ttl, renewal, sent, moves)
                if lease.seconds_left > (self._ttl / 3 if seconds else 0):
                    return Lock(self, result["token"], lease)
                if not seconds and time.monotonic() >= self._deadline:
                    raise LockTimeoutError(f"the lock {self.name!r} took longer to acquire than its TTL")
                # After a long wait, little of the TTL is sure. Another poll finds the lock, and renews it.
                seconds = 0
            elif until < self._deadline and time.monotonic() < self._deadline:
                seconds = _POLL_SECONDS
            elif outage:
                raise LockTimeoutError(f"the lock {self.name!r} was held when a store last responded: {outage}")
            else:
                raise LockTimeoutError(f"the lock {self.name!r} is held by another caller")

    async def _poll(self, until: float) -> Message:
        earlier, call = self._open_poll, self._new_poll(until, stays=until < self._deadline)
        self._open_poll = call
        try:
            result = await self._session.run(call)
        except KvError:
            self._open_poll = call if call.is_in_doubt else earlier
            raise
        self._ticket = result.get("problem", {}).get("ticket")
        self._open_poll = call if "token" in result else earlier
        return result

    def _new_poll(self, until: float, *, stays: bool) -> Call:
        options = to_json({"fair": self._is_fair, "ticket": self._ticket, "stays": stays})[1:]
        call = self._session.new_call(_ACQUIRE, b"{%b,%b,%b" % (self._fields, self._ttl_field, options), once=True)
        call.wait_until, call.deadline = until, max(until, time.monotonic()) + call.timeout
        return call

    async def _give_up(self) -> None:
        """The last poll is sent again without a wait. That ends its ticket, and no copy takes the lock after it."""
        call = self._new_poll(until=0, stays=False)
        call.identity, call.outlives_client = (self._open_poll or call).identity, True
        with suppress(KvError):
            await self._session.run(call)
        await self._unlock()

    async def _keep(self, lock: Lock) -> None:
        lease = lock._lease
        while not await self.released.wait(lease.seconds_to_look()) and lease.seconds_left > 0:
            if lease.is_due and not await lease.renew():
                lease.end()
        # Under gevent this thread is a greenlet, which a fork copies.
        if self._pid == os.getpid():
            if not self.released.is_set:
                lease.end()
                _log.error("the lock %r is lost: %s", self.name, lease.cause_of_loss)
            await self.released.wait()
            await self._unlock()

    async def _unlock(self) -> None:
        """No lease ends during maintenance or an outage, and each gets its full TTL afterwards. So it is repeated."""
        while True:
            call = self._session.new_call(RENEW, b'{"op":"unlock",%b' % self._fields, once=True, timeout=self._timeout)
            call.outlives_client = True  # Cancelled tasks release their locks while their client is being closed.
            try:
                self._was_deleted = (await self._session.run(call))["applied"]
                return
            except KvError as error:
                if not self._ended.is_set:
                    _log.warning("the lock %r could not be released, and expires within its TTL: %s", self.name, error)
                if not isinstance(error, _OUTAGES):
                    return
            finally:
                self._ended.set()
            if await self._session.closed.wait(_OUTAGE_SECONDS):
                return
