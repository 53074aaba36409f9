"""The course of one attempt: the claim, the handler, and the write that records its outcome."""

import asyncio
import logging
import secrets
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial

from .. import aio
from .._errors import InDoubtError, InvalidRequestError, KvError
from .._values import to_seconds
from ._board import Offer
from ._causes import describe
from ._claim import Claim, Job
from ._layout import ALONE_MARK, ATTEMPTS_MAX, EXPIRED_ERROR, Keys, Record, new_id, parse_record
from ._options import WorkerOptions, delay_after
from ._outages import Outages, log
from ._place import WAITING_MAX, Place, is_rejection

Handler = Callable[[Job], Awaitable[object]]

# A handler is logged when it has run for so many TTLs of its claim, and at each doubling.
_LONG_RUN_TTLS = 10


class Runner:
    def __init__(
        self, client: aio.Client, keys: Keys, handler: Handler, options: WorkerOptions, outages: Outages
    ) -> None:
        self._client = client
        self._keys = keys
        self._handler = handler
        self._options = options
        self._ttl = to_seconds(options.claim_ttl)
        self._outages = outages
        self._handlers = set[asyncio.Task[None]]()
        self._is_aborted = False

    def abort(self) -> None:
        """Cancels the handlers. Their jobs are released, and the attempts do not count."""
        self._is_aborted = True
        for handling in self._handlers:
            handling.cancel()

    def wants_alone(self, job: Offer) -> bool:
        """A crash also ends the jobs beside the one that causes it.

        So after a crash, a job's last attempt runs alone, and only the crash of such an attempt makes a dead letter.
        """
        record = job.record
        if record is None or record.error != EXPIRED_ERROR or record.attempts < self._options.attempts_max - 1:
            return False
        stored = parse_record(job.row.value)
        return job.is_excused or not (stored and stored.claim and stored.claim.startswith(ALONE_MARK))

    async def run(self, job: Offer, place: Place, *, is_alone: bool) -> str:
        """Returns the outcome: missed, completed, retried, dead, released, postponed or lost."""
        record, job_id = job.record, job.key.id
        if record is None or job_id is None:
            return await self._set_aside(job, place)
        attempt = min(record.attempts + 1, ATTEMPTS_MAX)
        mark = (ALONE_MARK if is_alone else "") + secrets.token_hex(8)
        claimed = replace(record, attempts=attempt, claim=mark, claim_ms=int(self._ttl * 1000))
        claim = Claim(self._client, job.row.key, claimed.to_bytes(), self._ttl, place)
        release = partial(self._end, "released", place, lambda: claim.try_move(job.row.key, record.to_bytes()))
        try:
            if not await claim.try_write(job.row):
                return "missed"
        except InDoubtError:
            return await release()
        if record.attempts >= self._options.attempts_max and not self.wants_alone(job):
            return await self._fail(claim, job_id, record)
        if self._is_aborted:
            return await release()
        handling = asyncio.create_task(self._call(Job(job_id, claimed, claim, self._outages), claim))
        self._handlers.add(handling)
        handling.add_done_callback(self._handlers.discard)
        try:
            error, failure = await self._supervise(handling, job_id, claim)
            if claim.is_completed:
                if error:
                    message = "the handler of %s failed after completing job %s: %s"
                    log.warning(message, self._keys.name, job_id, error, exc_info=failure)
                return "completed"
            if error is None and not claim.was_late:
                return await self._end("completed", place, claim.try_delete)
            is_cut_off = claim.is_unconfirmed and claim.seconds_left <= 0
            if error is None or self._is_aborted or is_cut_off:
                return await release()
            if claim.is_postponed:
                return await self._postpone(claim, job_id, record, failure)
            may_be_last = is_alone or error != EXPIRED_ERROR
            return await self._fail(claim, job_id, claimed.failed(error), failure, may_be_last=may_be_last)
        finally:
            claim.is_ended = True
            # A handler that continues after its timeout only keeps its slot.
            if not handling.done():
                await asyncio.gather(handling, return_exceptions=True)

    async def _supervise(
        self, handling: asyncio.Task[None], job_id: str, claim: Claim
    ) -> tuple[str | None, BaseException | None]:
        """Returns why the attempt has failed. A handler that swallows its cancellation has not done its work."""
        timeout = None if self._options.handler_timeout is None else to_seconds(self._options.handler_timeout)
        log_if_long = self._long_run_log(job_id)
        try:
            async with asyncio.timeout(timeout) as limit:
                # A handler whose completion waits has done its work.
                claim.place.slot.callback(lambda: None if claim.is_ended or limit.expired() else limit.reschedule(None))
                is_held = await claim.renew_during(handling, log_if_long)
                claim.is_ended = True
                if not is_held:
                    handling.cancel()
                while not handling.done():
                    await asyncio.wait([handling], timeout=self._ttl)
                    log_if_long()
        except TimeoutError:
            claim.is_ended = is_held = True
            if handling.cancel():
                return f"TimeoutError: the handler did not end within its timeout of {timeout:g} s", None
        if not handling.cancelled() and (failure := handling.exception()):
            return describe(failure), failure
        if not is_held:
            return EXPIRED_ERROR, None
        is_cut_short = handling.cancelled() or (self._is_aborted and not claim.is_completed)
        return "the handler was cancelled" if is_cut_short else None, None

    def _long_run_log(self, job_id: str) -> Callable[[], None]:
        began = time.monotonic()
        due = _LONG_RUN_TTLS * self._ttl

        def log_if_due() -> None:
            nonlocal due
            if (seconds := time.monotonic() - began) >= due:
                due = 2 * seconds
                log.warning("job %s of %s has been running for %.0f s", job_id, self._keys.name, seconds)

        return log_if_due

    async def _call(self, job: Job, claim: Claim) -> None:
        # Only this task can check the claim, since another may block the loop just before it starts.
        if claim.seconds_left <= 0:
            claim.was_late = True
            return
        await self._handler(job)
        # A handler that did not await its completion, or swallowed its failure, must not lose those writes.
        if claim.completion is not None:
            await claim.completion

    async def _postpone(self, claim: Claim, job_id: str, unclaimed: Record, rejection: BaseException | None) -> str:
        """The job is as it was before its claim, so a quota never makes it a dead letter."""
        postponed = replace(unclaimed, postponed=min(unclaimed.postponed + 1, ATTEMPTS_MAX))
        message = "job %s of %s runs again in %.0f s, since %d others wait for their completion: %s"
        log.warning(message, job_id, self._keys.name, postponed.postponed_seconds, WAITING_MAX, rejection)
        key = self._keys.delayed(job_id, postponed.postponed_seconds)
        return await self._end("postponed", claim.place, lambda: claim.try_move(key, postponed.to_bytes()))

    async def _fail(
        self, claim: Claim, job_id: str, failed: Record, cause: BaseException | None = None, *, may_be_last: bool = True
    ) -> str:
        if may_be_last and failed.attempts >= self._options.attempts_max:
            outcome, key = "dead", self._keys.dead(job_id)
        else:
            outcome, key = "retried", self._keys.delayed(job_id, delay_after(failed.attempts, self._options))
        outcome = await self._end(outcome, claim.place, lambda: claim.try_move(key, failed.to_bytes()))
        level = logging.ERROR if outcome == "dead" else logging.WARNING
        message = "attempt %d at job %s of %s failed (%s): %s"
        # The exception has the stacks.
        reason = (failed.error or "").partition("\n  File ")[0]
        if outcome == "lost" and failed.error == EXPIRED_ERROR:
            reason = "the job was cancelled, or another worker has taken it"
        log.log(level, message, failed.attempts, job_id, self._keys.name, outcome, reason, exc_info=cause)
        return outcome

    async def _set_aside(self, job: Offer, place: Place) -> str:
        """A malformed job becomes a dead letter with its value unchanged."""
        job_id = job.key.id or new_id()
        unchanged = Claim(self._client, job.row.key, job.row.value, 0, place)
        if not await unchanged.try_move(self._keys.dead(job_id), job.row.value):
            return "missed"
        log.error("job %s of %s is a dead letter: it does not have the format of a job", job_id, self._keys.name)
        return "dead"

    async def _end(self, outcome: str, place: Place, write: Callable[[], Awaitable[bool]]) -> str:
        """The write is safe to repeat, so an outage does not make the job run again."""
        while True:
            try:
                return outcome if await write() else "lost"
            except KvError as cause:
                if self._is_aborted or isinstance(cause, InvalidRequestError):
                    raise
                if is_rejection(cause):
                    place.try_leave()
                await self._outages.pause(cause)
