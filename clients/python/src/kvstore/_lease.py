"""The lease of a lock, or of a ticket in its queue.

One thread takes, renews and deletes the key, and the caller only signals and waits. So neither a cancellation nor a
blocked event loop can leave a step half done. The TTL counts from when a write was first sent.
"""

import logging
import math
import os
import secrets
import time
from contextlib import closing

from ._connection import Connection
from ._errors import InDoubtError, KvError, ReadOnlyError, UnavailableError
from ._holder_clock import holder_time
from ._process import check_not_forked
from ._proto import kv_pb2 as pb
from ._values import to_ttl_ms
from ._waiting import Signal, run_in_thread

# The rest of the TTL allows for clocks that run at different rates.
_TRUSTED_SHARE = 0.95
_RETRY_SECONDS_MAX = 2

# A release that has failed for such a cause is repeated so often.
_PASSING = (ReadOnlyError, UnavailableError, InDoubtError)
_RELEASE_SECONDS = 0.5

# How long a caller that fails or is cancelled waits for the delete, which then continues in the background.
ABORT_SECONDS = 1

_log = logging.getLogger("kvstore")


class Lease:
    def __init__(self, connection: Connection, key: bytes, ttl: float, owner: str) -> None:
        self.key = key
        self.value = f"{owner} #{secrets.token_hex(8)}".encode()
        self.ticket: Lease | None = None  # Ends with this lease.
        self._connection = connection
        self._ttl = ttl
        self._ttl_ms = to_ttl_ms(ttl)
        self._timeout = min(ttl / 2, connection.timeout)
        self._pid = os.getpid()
        self._released = Signal()

        # Only the lease's thread writes these.
        self.revision = 0
        self._renewed = -math.inf
        self._moves = connection.sites.moves
        self._take_error: Exception | None = None
        self._problem = ""
        self._was_deleted: bool | None = None
        self._decided = Signal()
        self._ended = Signal()

    @property
    def is_held(self) -> bool:
        return not self._released.is_set and self._seconds_left() > 0

    @property
    def cause_of_loss(self) -> str:
        if self._pid != os.getpid():
            return "it stays with the parent process after a fork"
        if self._has_left_site:
            return "the cluster that granted it was replaced, by a promotion or by a new cluster"
        if self._problem:
            return self._problem
        if self._seconds_left() <= 0:
            return "it was not renewed within its TTL, as when the process is paused"
        return "its key has expired or was deleted"

    @property
    def _has_left_site(self) -> bool:
        return self._moves != self._connection.sites.moves

    async def take(self) -> bool:
        """False = another caller holds the key."""
        try:
            run_in_thread("kvstore-lock", self._run())
            await self._decided.wait()
            check_not_forked(self._pid, "lock wait")
            if self._take_error is not None:
                raise self._take_error
        except BaseException:
            await self.release(ABORT_SECONDS)
            raise
        return self.revision != 0

    async def release(self, seconds: float = math.inf) -> bool:
        """Returns whether the lease was held until now. If the cluster is unreachable, the key expires by itself."""
        if self._pid != os.getpid():
            return False
        was_held = self.is_held
        self._released.set()
        # A renewal may be in progress before the delete.
        deadline = time.monotonic() + min(seconds, 2 * self._timeout)
        if self.ticket is not None:
            await self.ticket.release(seconds)
        await self._ended.wait(deadline - time.monotonic())
        # After a switchover, the delete frees the new site's copy of the key.
        return was_held if self._was_deleted is None or self._has_left_site else self._was_deleted

    def _seconds_left(self) -> float:
        if self._pid != os.getpid() or self._has_left_site:
            return 0
        return self._renewed + self._ttl * _TRUSTED_SHARE - holder_time()

    async def _run(self) -> None:
        try:
            await self._put()
        except Exception as error:
            self._take_error = error
        self._decided.set()
        if self.revision and self._take_error is None:
            await self._keep()
        may_hold = self.revision or isinstance(self._take_error, InDoubtError)
        failure = await self._delete() if may_hold else None
        if failure is not None:
            _log.warning("the lock %r could not be released, and expires within its TTL: %s", self.key, failure)
        self._ended.set()
        # No lease ends during maintenance or an outage, and each gets its full TTL afterwards.
        while isinstance(failure, _PASSING) and not await self._connection.closed.wait(_RELEASE_SECONDS):
            failure = await self._delete()

    async def _put(self) -> None:
        check_not_forked(self._pid, "lock wait")
        put = pb.Mutation(kind=pb.MUTATION_KIND_PUT_LEASE, key=self.key, value=self.value, ttl_ms=self._ttl_ms)
        while True:
            sent, self._moves = holder_time(), self._connection.sites.finished_moves()
            response = await self._connection.write(put)
            if not self._has_left_site:
                break
            # Either site may have responded. Only the present one counts, and it may have the key already.
            await self._write_own(pb.MUTATION_KIND_COMPARE_AND_DELETE, self._connection.timeout)
        if response.outcome != pb.WRITE_OUTCOME_APPLIED:
            return
        self.revision = response.revision
        if holder_time() - sent > self._ttl / 2:
            # Little of the TTL is left after a slow write.
            sent = holder_time()
            if not await self._write_own(pb.MUTATION_KIND_TOUCH, self._connection.timeout, self._ttl_ms):
                self.revision = 0
        self._renewed = sent

    async def _keep(self) -> None:
        failures = 0
        while not await self._released.wait(self._seconds_to_renewal(failures)) and self.is_held:
            failures = 0 if await self._try_renew() else failures + 1
        # Under gevent this thread is a greenlet, which a fork copies.
        if not self._released.is_set and self._pid == os.getpid():
            _log.error("the lock %r is lost: %s", self.key, self.cause_of_loss)
            if self.ticket is not None:
                await self.ticket.release()
            await self._released.wait()

    def _seconds_to_renewal(self, failures: int) -> float:
        if failures:
            return min(0.05 * failures, self._ttl / 30, _RETRY_SECONDS_MAX)
        return self._renewed + self._ttl / 3 - holder_time()

    async def _try_renew(self) -> bool:
        sent = holder_time()
        try:
            is_own = await self._write_own(pb.MUTATION_KIND_TOUCH, self._timeout, self._ttl_ms)
        except Exception as error:
            if not self._problem:
                _log.warning("the renewal of the lock %r failed, retrying: %s", self.key, error)
            self._problem = f"its renewal failed with {type(error).__name__}: {error}"
            return False
        if self._seconds_left() <= 0:
            return False
        if not is_own:
            self._problem = "its key has expired or was deleted"
            self._renewed = -math.inf
            return False
        if self._problem:
            _log.info("the renewal of the lock %r has resumed", self.key)
        self._problem = ""
        self._renewed = sent
        return True

    async def _delete(self) -> KvError | None:
        """Returns its failure."""
        try:
            if self._pid == os.getpid():
                self._was_deleted = await self._write_own(pb.MUTATION_KIND_COMPARE_AND_DELETE, self._timeout)
        except KvError as error:
            if not self._connection.closed.is_set:
                return error
            # Cancelled tasks release their locks while their client is being closed.
            with closing(self._connection.reopened()) as self._connection:
                failure = await self._delete()
            self._was_deleted = None  # The first attempt may have deleted it.
            return failure
        return None

    async def _write_own(self, kind: pb.MutationKind, timeout: float, ttl_ms: int = 0) -> bool:
        # Unlike the revision, the value is known after a put in doubt, and does not recur in a replaced cluster.
        mutation = pb.Mutation(kind=kind, key=self.key, expected=pb.Expectation(value=self.value), ttl_ms=ttl_ms)
        response = await self._connection.write(mutation, timeout=timeout)
        return response.outcome == pb.WRITE_OUTCOME_APPLIED


class Ticket(Lease):
    """A place in a queue. It excludes nobody, so it is renewed after any outage, and put again if it has expired."""

    async def _keep(self) -> None:
        pause = self._ttl / 3
        while not await self._released.wait(pause) and self._pid == os.getpid():
            pause = self._ttl / 3
            try:
                if not await self._write_own(pb.MUTATION_KIND_TOUCH, self._timeout, self._ttl_ms):
                    await self._put()
            except Exception as error:
                _log.debug("the renewal of the ticket %r failed, retrying: %s", self.key, error)
                pause = min(self._ttl / 10, _RETRY_SECONDS_MAX)
