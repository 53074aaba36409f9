"""One attempt's hold on a job. Each write after the claim requires the value that the claim wrote (Claim law)."""

import asyncio
import inspect
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, TypeVar, overload

from .. import aio
from .._batch import WriteBatch
from .._errors import (
    ClaimLostError,
    ConflictError,
    InDoubtError,
    InvalidRequestError,
    KvError,
    ReadOnlyError,
    UnavailableError,
)
from .._holder_clock import LOOK_SECONDS, holder_time
from .._leftovers import current_task
from .._values import Data, Entry
from ._layout import Record
from ._outages import Outages
from ._place import Place, is_rejection

T = TypeVar("T")

_USED_SHARE = 0.95  # The rest is left unused, since clocks run at different speeds.
_RENEWALS_PER_TTL = 3
_RETRIES_PER_TTL = 30


@asynccontextmanager
async def _timeout_at(deadline: float) -> AsyncIterator[None]:
    """The loop's clock does not count a sleep. It is read first, so a pause cannot make the timeout late."""
    loop = asyncio.get_running_loop()
    timer: asyncio.Handle

    def look() -> None:
        nonlocal timer
        now, left = loop.time(), deadline - holder_time()
        if left > 0:
            timer = loop.call_at(now + min(left, LOOK_SECONDS), look)
        else:
            timeout.reschedule(now)

    async with asyncio.timeout(None) as timeout:
        timer = loop.call_soon(look)
        try:
            yield
        finally:
            timer.cancel()


def _is_outage(cause: KvError) -> bool:
    """A full disk has no class of its own."""
    return type(cause) is KvError or isinstance(cause, UnavailableError | InDoubtError | ReadOnlyError | ConflictError)


class Claim:
    def __init__(self, client: aio.Client, key: bytes, value: bytes, ttl: float, place: Place) -> None:
        self.place = place
        self.was_late = False  # It expired before the handler could start.
        self.is_completed = False
        self.is_postponed = False  # Its completion was rejected while too many jobs waited.
        self.is_unconfirmed = False  # The cluster has not taken a renewal that was sent in time.
        self.is_ended = False  # The attempt is over, or its handler is cancelled.
        self.completion: asyncio.Task[Any] | None = None  # The handler's last call to complete the job.
        self._client = client
        self._key = key
        self._value = value
        self._ttl = ttl
        self._renewed = 0.0

    @property
    def seconds_left(self) -> float:
        return self._deadline - holder_time()

    @property
    def _deadline(self) -> float:
        return self._renewed + self._ttl * _USED_SHARE

    async def try_write(self, expected: Entry | bytes) -> bool:
        sent = holder_time()
        is_held = await self._client.compare_and_put(self._key, self._value, expected=expected)
        if is_held:
            self._renewed = sent
        return is_held

    async def renew_during(self, handling: asyncio.Task[None], on_renewal: Callable[[], None] = lambda: None) -> bool:
        """Returns when the handler has ended or has completed the job. False = the claim is lost."""
        while True:
            due = max(self._renewed + self._ttl / _RENEWALS_PER_TTL, holder_time() + self._ttl / _RETRIES_PER_TTL)
            with suppress(TimeoutError):
                async with _timeout_at(min(due, self._deadline)):
                    await asyncio.wait([handling])
            if handling.done() or self.is_completed:
                return True
            if self.seconds_left <= 0:
                return False
            on_renewal()
            with suppress(KvError, TimeoutError):
                self.is_unconfirmed = True
                async with _timeout_at(self._deadline):
                    is_held = await self.try_write(self._value)
                self.is_unconfirmed = False
                # A completion in progress may have deleted the key.
                if not is_held and (self.completion is None or self.completion.done()):
                    return self.is_completed

    async def complete(self, function: Callable[[aio.Transaction], Awaitable[T] | T], outages: Outages) -> T:
        """Retries while the claim holds, so that neither an outage nor a quota fails work that is done."""
        doubt: KvError | None = None
        while True:
            try:
                return await self._commit(function)
            except KvError as cause:
                doubt = doubt or (cause if isinstance(cause, InDoubtError) else None)
                self.is_postponed = is_rejection(cause) and not self.is_ended and not self.place.try_leave()
                if _is_outage(cause) and not self.is_ended and not self.is_postponed:
                    await outages.pause(cause)
                    if not self.is_ended:
                        continue
                # If the job is gone now, the run that is in doubt may have completed it.
                if doubt is not None and doubt is not cause:
                    raise InDoubtError(f"{doubt}; then its retry failed") from cause
                raise

    async def _commit(self, function: Callable[[aio.Transaction], Awaitable[T] | T]) -> T:
        async def with_job(tx: aio.Transaction) -> T:
            returned = function(tx)
            result: T = await returned if inspect.isawaitable(returned) else returned
            # The job is read last, so that renewals do not conflict with a slow function.
            if await tx.get(self._key) != self._value:
                raise ClaimLostError("the job is completed already, or its claim has expired. Nothing was written")
            tx.delete(self._key)
            return result

        committed: T = await self._client.transact(with_job)
        self.is_completed = True
        return committed

    async def try_delete(self) -> bool:
        return await self._client.compare_and_delete(self._key, expected=self._value)

    async def try_move(self, key: Data, value: bytes) -> bool:
        """Ends the claim by giving the job another value, under the same key or another."""
        return await self._client.batch(WriteBatch().require(self._key, self._value).delete(self._key).put(key, value))


class Job:
    """One attempt at a job. All attempts share `id`, so pass it to other systems as an idempotency key."""

    def __init__(self, job_id: str, record: Record, claim: Claim, outages: Outages) -> None:
        self.id = job_id
        self.attempt = record.attempts
        self.payload = record.payload
        self.traceparent = record.traceparent
        self._claim = claim
        self._outages = outages

    def json(self) -> Any:
        """Parses the payload as JSON."""
        return json.loads(self.payload)

    @overload
    def complete(self, function: Callable[[aio.Transaction], Awaitable[T]]) -> Awaitable[T]: ...

    @overload
    def complete(self, function: Callable[[aio.Transaction], T]) -> Awaitable[T]: ...

    def complete(self, function: Callable[[aio.Transaction], Awaitable[T] | T]) -> Awaitable[T]:
        """Completes the job in one transaction with the function's writes, which therefore commit exactly once.

        The function runs again after a conflict, an outage or a rejection by a quota, for as long as the claim holds.
        Raises ClaimLostError if the job is completed already, or another worker has it.
        """
        if current_task() is None:
            raise InvalidRequestError("await job.complete in the handler itself, and not in a thread")
        self._claim.completion = asyncio.create_task(self._claim.complete(function, self._outages))
        return self._claim.completion
