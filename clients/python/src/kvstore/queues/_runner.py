"""The course of one attempt: the claim, the handler, and the write that records its outcome."""

import asyncio
import logging
import secrets
import traceback
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial

from .. import aio
from .._errors import InDoubtError, InvalidRequestError, KvError
from .._values import to_seconds
from ._board import Offer
from ._claim import Claim, Job
from ._layout import ATTEMPTS_MAX, EXPIRED_ERROR, Keys, Record, new_id
from ._options import WorkerOptions, delay_after
from ._outages import Outages, log

Handler = Callable[[Job], Awaitable[object]]


class Runner:
    def __init__(
        self, client: aio.Client, keys: Keys, handler: Handler, options: WorkerOptions, outages: Outages
    ) -> None:
        self._client = client
        self._keys = keys
        self._handler = handler
        self._options = options
        self._outages = outages
        self._handlers = set[asyncio.Task[None]]()
        self._is_aborted = False

    def abort(self) -> None:
        """Cancels the handlers. Their jobs are released, and the attempts do not count."""
        self._is_aborted = True
        for handling in self._handlers:
            handling.cancel()

    async def run(self, job: Offer) -> str:
        """Returns the outcome: missed, completed, retried, dead, released or lost."""
        record, job_id = job.record, job.key.id
        if record is None or job_id is None:
            return await self._set_aside(job)
        ttl = to_seconds(self._options.claim_ttl)
        attempt = min(record.attempts + 1, ATTEMPTS_MAX)
        claimed = replace(record, attempts=attempt, claim=secrets.token_hex(8), claim_ms=int(ttl * 1000))
        claim = Claim(self._client, job.row.key, claimed.to_bytes(), ttl)
        release = partial(self._end, "released", lambda: claim.try_move(job.row.key, record.to_bytes()))
        try:
            if not await claim.try_write(job.row):
                return "missed"
        except InDoubtError:
            return await release()
        if record.attempts >= self._options.attempts_max:
            return await self._fail(claim, job_id, record)
        if self._is_aborted:
            return await release()
        error = await self._handle(Job(job_id, claimed, claim), claim)
        if claim.was_late:
            return await release()
        if claim.is_completed:
            if error:
                log.warning("the handler of %s failed after completing job %s: %s", self._keys.name, job_id, error)
            return "completed"
        if error is None:
            return await self._end("completed", claim.try_delete)
        return await (release() if self._is_aborted else self._fail(claim, job_id, claimed.failed(error)))

    async def _handle(self, job: Job, claim: Claim) -> str | None:
        """Returns why the attempt has failed. A handler that swallows its cancellation has not done its work."""
        handling = asyncio.create_task(self._call(job, claim))
        self._handlers.add(handling)
        handling.add_done_callback(self._handlers.discard)
        is_held = await claim.renew_during(handling)
        if not is_held:
            handling.cancel()
        await asyncio.wait([handling])
        if not handling.cancelled() and (failure := handling.exception()):
            return "".join([*traceback.format_exception_only(failure), *traceback.format_tb(failure.__traceback__)[1:]])
        if not is_held:
            return EXPIRED_ERROR
        return "the handler was cancelled" if handling.cancelled() or self._is_aborted else None

    async def _call(self, job: Job, claim: Claim) -> None:
        # Only this task can check the claim, since another may block the loop just before it starts.
        if claim.seconds_left <= 0:
            claim.was_late = True
            return
        await self._handler(job)
        # A handler that did not await its completion, or swallowed its failure, must not lose those writes.
        if claim.completion is not None:
            await claim.completion

    async def _fail(self, claim: Claim, job_id: str, failed: Record) -> str:
        if failed.attempts >= self._options.attempts_max:
            outcome, key = "dead", self._keys.dead(job_id)
        else:
            outcome, key = "retried", self._keys.delayed(job_id, delay_after(failed.attempts, self._options))
        outcome = await self._end(outcome, lambda: claim.try_move(key, failed.to_bytes()))
        level = logging.ERROR if outcome == "dead" else logging.WARNING
        message = "attempt %d at job %s of %s failed (%s): %s"
        log.log(level, message, failed.attempts, job_id, self._keys.name, outcome, failed.error)
        return outcome

    async def _set_aside(self, job: Offer) -> str:
        """A malformed job becomes a dead letter with its value unchanged."""
        job_id = job.key.id or new_id()
        unchanged = Claim(self._client, job.row.key, job.row.value, ttl=0)
        if not await unchanged.try_move(self._keys.dead(job_id), job.row.value):
            return "missed"
        log.error("job %s of %s is a dead letter: it does not have the format of a job", job_id, self._keys.name)
        return "dead"

    async def _end(self, outcome: str, write: Callable[[], Awaitable[bool]]) -> str:
        """The write is safe to repeat, so an outage does not make the job run again."""
        while True:
            try:
                return outcome if await write() else "lost"
            except KvError as cause:
                if self._is_aborted or isinstance(cause, InvalidRequestError):
                    raise
                await self._outages.pause(cause)
