"""The course of one attempt: the claim, the handler with its renewals, and the call that records its outcome."""

import asyncio
import logging
import math
import time
from collections.abc import Awaitable, Callable

from .. import aio
from .._errors import InvalidRequestError, KvError, UnavailableError
from .._lease import Lease, read_clocks
from .._session import BATCH
from .._values import to_json, to_seconds
from ._causes import describe
from ._job import Job, Outages, log
from ._options import WorkerOptions
from ._place import WAITING_MAX, Place, is_rejection

Handler = Callable[[Job], Awaitable[object]]

# A handler is logged when it has run for so many TTLs of its claim, and at each doubling.
_LONG_RUN_TTLS = 10

_LATE = "the claim ended before the handler could start"
_EXPIRED = "the claim expired: the job was cancelled, or its worker froze or lost the cluster"


class Runner:
    def __init__(self, client: aio.Client, queue: str, handler: Handler, options: WorkerOptions) -> None:
        self.outages = Outages(client, queue)
        self._client, self._session, self._queue, self._handler = client, client._session, queue, handler
        self._ttl = to_seconds(options.claim_ttl)
        self._timeout = math.inf if options.handler_timeout is None else to_seconds(options.handler_timeout)
        self._handlers = set[asyncio.Task[bool]]()
        self._is_aborted = False

    def abort(self) -> None:
        """Cancels the handlers. Their jobs are released, and the attempts do not count."""
        self._is_aborted = True
        for handling in self._handlers:
            handling.cancel()

    async def run(self, offer: str, place: Place, *, is_alone: bool) -> None:
        handle = b'"job":"%b"' % offer.encode()
        sent, moves = read_clocks(), self._session.sites.moves
        try:
            claimed = await self._session.call(BATCH, b'{"op":"claim","alone":%b,%b' % (to_json(is_alone), handle))
        except UnavailableError:
            await self._end(b"release", handle, place)  # The claim may be in doubt.
            raise
        if claimed["outcome"] == "dead":
            log.error(
                "job %s of %s is a dead letter: it is malformed or has no attempt left", claimed["id"], self._queue
            )
        if claimed["outcome"] != "claimed":
            return
        job = Job(claimed, handle, self._client, place, self.outages)
        lease = Lease(self._session, f"job {job.id}", self._ttl, b'{"op":"renew_job",' + handle, sent, moves)
        handling = asyncio.create_task(self._call(job, lease))
        self._handlers.add(handling)
        try:
            error, failure = await self._supervise(handling, job, lease)
            job._is_ended = True
            await self._record(job, lease, error, failure)
        finally:
            job._is_ended = True
            # A handler that continues after its timeout only keeps its slot.
            if not handling.done():
                await asyncio.gather(handling, return_exceptions=True)
            self._handlers.discard(handling)

    async def _call(self, job: Job, lease: Lease) -> bool:
        """Only this task can check the claim, since another may block the loop just before it starts."""
        if lease.seconds_left <= 0 or self._is_aborted:
            return False
        await self._handler(job)
        # A handler that did not await its completion, or swallowed its failure, must not lose those writes.
        if job._completion is not None:
            await job._completion
        return True

    async def _supervise(
        self, handling: asyncio.Task[bool], job: Job, lease: Lease
    ) -> tuple[str, BaseException | None]:
        """Returns why the attempt has failed, if it has. A handler that swallows its cancellation has failed."""
        began, log_after, is_held = time.monotonic(), _LONG_RUN_TTLS * self._ttl, True
        renewing: asyncio.Task[None] | None = None
        try:
            while True:
                # A handler whose completion waits has done its work.
                left = math.inf if job._place.has_left else began + self._timeout - time.monotonic()
                is_kept = is_held and not job._is_completed
                await asyncio.wait([handling], timeout=min(lease.seconds_to_look() if is_kept else self._ttl, left))
                if handling.done():
                    break
                if (seconds := time.monotonic() - began) >= self._timeout and not job._place.has_left:
                    handling.cancel()
                    return f"TimeoutError: the handler did not end within its timeout of {self._timeout:g} s", None
                if seconds >= log_after:
                    log_after = 2 * seconds
                    log.warning("job %s of %s has been running for %.0f s", job.id, self._queue, seconds)
                if is_held and not job._is_completed and lease.seconds_left <= 0:
                    is_held, job._is_ended = False, True
                    handling.cancel()
                elif is_held and not job._is_completed and lease.is_due and (not renewing or renewing.done()):
                    renewing = asyncio.create_task(_renew(job, lease))
        finally:
            if renewing:
                renewing.cancel()
        if not handling.cancelled() and (failure := handling.exception()):
            return describe(failure), failure
        if not is_held:
            return _EXPIRED, None
        if handling.cancelled() or (self._is_aborted and not job._is_completed):
            return "the handler was cancelled", None
        return "" if handling.result() else _LATE, None

    async def _record(self, job: Job, lease: Lease, error: str, failure: BaseException | None) -> None:
        handle, place, name = job._handle, job._place, f"job {job.id} of {self._queue}"
        if job._is_completed:
            if error:
                log.warning("the handler failed after completing %s: %s", name, error, exc_info=failure)
        elif not error:
            await self._end(b"complete", handle, place)
        elif error == _LATE or self._is_aborted or (lease.is_unconfirmed and lease.seconds_left <= 0):
            await self._end(b"release", handle, place)
        elif job._is_postponed:
            log.warning(
                "%s runs again later, since %d others wait for their completion: %s", name, WAITING_MAX, failure
            )
            await self._end(b"postpone", handle, place)
        else:
            op, fields = (b"expire", handle) if error == _EXPIRED else (b"fail", handle + b',"error":' + to_json(error))
            outcome = await self._end(op, fields, place)
            level, reason = logging.ERROR if outcome == "dead" else logging.WARNING, error.partition("\n  File ")[0]
            log.log(level, "attempt %d at %s failed (%s): %s", job.attempt, name, outcome, reason, exc_info=failure)

    async def _end(self, op: bytes, fields: bytes, place: Place) -> str:
        """The call is safe to repeat, so an outage does not make the job run again."""
        while True:
            try:
                return str((await self._session.call(BATCH, b'{"op":"%b",%b' % (op, fields)))["outcome"])
            except KvError as cause:
                if self._is_aborted or isinstance(cause, InvalidRequestError):
                    raise
                if is_rejection(cause):
                    place.try_leave()
                await self.outages.pause(cause)


async def _renew(job: Job, lease: Lease) -> None:
    # A completion in progress may have deleted the job.
    if not await lease.renew() and (job._completion is None or job._completion.done()):
        lease.end()
