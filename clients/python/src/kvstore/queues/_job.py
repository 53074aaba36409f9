"""One attempt at a job, and its completion in a transaction."""

import asyncio
import inspect
import json
import logging
import random
import time
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar, overload

from .. import aio
from .._errors import ConflictError, InDoubtError, InvalidRequestError, KvError, ReadOnlyError, UnavailableError
from .._http import Message
from .._leftovers import current_task
from .._values import bytes_in
from ._place import Place, is_rejection

T = TypeVar("T")

_LOG_SECONDS = 60

log = logging.getLogger("kvstore")


class Outages:
    """Spaces and logs a worker's retries while the cluster is unavailable, read-only or denies it."""

    def __init__(self, client: aio.Client, queue: str) -> None:
        self._client, self._queue = client, queue
        self._next_log = 0.0

    async def pause(self, cause: KvError) -> None:
        """Raises UnavailableError if the client is closed."""
        self._client._session.check_open()
        if time.monotonic() >= self._next_log:
            self._next_log = time.monotonic() + _LOG_SECONDS
            log.warning("the worker of %s is degraded, and will try again: %s", self._queue, cause)
        await asyncio.sleep(random.uniform(0.5, 1))


class Job:
    """One attempt at a job. All attempts share `id`, so pass it to other systems as an idempotency key."""

    def __init__(self, claimed: Message, handle: bytes, client: aio.Client, place: Place, outages: Outages) -> None:
        self.id: str = claimed["id"]
        self.attempt: int = claimed["attempt"]
        self.payload = bytes_in(claimed, "value")
        self.traceparent: str | None = claimed["traceparent"]
        self._handle, self._client, self._place, self._outages = handle, client, place, outages
        self._completion: asyncio.Task[Any] | None = None  # The handler's last call to complete the job.
        self._is_completed = False
        self._is_postponed = False  # Its completion was rejected while too many jobs waited.
        self._is_ended = False  # The attempt is over, or its handler is cancelled.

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
        self._completion = asyncio.create_task(self._complete(function))
        return self._completion

    async def _complete(self, function: Callable[[aio.Transaction], Awaitable[T] | T]) -> T:
        """Retries while the claim holds, so that neither an outage nor a quota fails work that is done."""

        async def with_job(tx: aio.Transaction) -> T:
            tx._add_job_operation(b'{"op":"complete",%b' % self._handle)
            return await returned if inspect.isawaitable(returned := function(tx)) else returned

        doubt: KvError | None = None
        while True:
            try:
                result: T = await self._client.transact(with_job)
                self._is_completed = True
                return result
            except KvError as cause:
                doubt = doubt or (cause if isinstance(cause, InDoubtError) else None)
                self._is_postponed = is_rejection(cause) and not self._is_ended and not self._place.try_leave()
                if _is_outage(cause) and not self._is_ended and not self._is_postponed:
                    await self._outages.pause(cause)
                    if not self._is_ended:
                        continue
                # If the job is gone now, the run that is in doubt may have completed it.
                if doubt is not None and doubt is not cause:
                    raise InDoubtError(f"{doubt}; then its retry failed") from cause
                raise


def _is_outage(cause: KvError) -> bool:
    """A full disk has no class of its own."""
    return type(cause) is KvError or isinstance(cause, UnavailableError | InDoubtError | ReadOnlyError | ConflictError)
