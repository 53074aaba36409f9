"""The queue of each client."""

import inspect
import re
from typing import Any

from .. import aio
from .._client import Client
from .._errors import InvalidRequestError
from .._transaction import BaseTransaction
from .._values import Data, Duration, to_bytes, to_json, to_seconds
from ._layout import DELAY_SECONDS_MAX, PAYLOAD_BYTES_MAX, Keys, Record, new_id
from ._options import WorkerOptions
from ._runner import Handler
from ._worker import run_worker

Payload = Data | dict[str, Any] | list[Any]


class _BaseQueue:
    def __init__(self, name: str) -> None:
        self.name = name
        self._keys = Keys(name)

    def enqueue_in(
        self, tx: BaseTransaction, payload: Payload, *, delay: Duration = 0, traceparent: str | None = None
    ) -> str:
        """Adds a job if the transaction commits, and returns its id. It causes no conflict."""
        job_id, key, value = self._new_job(payload, delay, traceparent)
        tx.put(key, value)
        return job_id

    def _new_job(self, payload: Payload, delay: Duration, traceparent: str | None) -> tuple[str, str, bytes]:
        data = to_json(payload) if isinstance(payload, dict | list) else to_bytes(payload)
        if len(data) > PAYLOAD_BYTES_MAX:
            raise InvalidRequestError(
                f"the payload has {len(data)} bytes, and a job has at most {PAYLOAD_BYTES_MAX}; store the data under a "
                "key, and enqueue that key"
            )
        seconds = to_seconds(delay)
        if not seconds <= DELAY_SECONDS_MAX:
            raise InvalidRequestError(f"a delay is at most 3,650 days, not {delay}")
        if traceparent is not None and not re.fullmatch("[0-9a-f-]{55}", traceparent):
            raise InvalidRequestError("traceparent is not a W3C trace context")
        job_id = new_id()
        key = self._keys.delayed(job_id, seconds) if seconds > 0 else self._keys.ready(job_id)
        return job_id, key, Record(data, traceparent=traceparent).to_bytes()


class Queue(_BaseQueue):
    """A work queue for a producer with the blocking client. Its keys begin with `NAME#queue/`."""

    def __init__(self, client: Client, name: str) -> None:
        if isinstance(client, aio.Client):
            raise TypeError("Queue takes a kvstore.Client; use AsyncQueue with a kvstore.aio.Client")
        super().__init__(name)
        self._client = client

    def enqueue(self, payload: Payload, *, delay: Duration = 0, traceparent: str | None = None) -> str:
        """Adds a job, and returns its id. A dict or a list is stored as JSON."""
        job_id, key, value = self._new_job(payload, delay, traceparent)
        self._client.put(key, value)
        return job_id


class AsyncQueue(_BaseQueue):
    """A work queue for producers and workers under asyncio. Its keys begin with `NAME#queue/`."""

    def __init__(self, client: aio.Client, name: str) -> None:
        if isinstance(client, Client):
            raise TypeError("AsyncQueue takes a kvstore.aio.Client; use Queue with a kvstore.Client")
        super().__init__(name)
        self._client = client

    async def enqueue(self, payload: Payload, *, delay: Duration = 0, traceparent: str | None = None) -> str:
        """Adds a job, and returns its id. A dict or a list is stored as JSON."""
        job_id, key, value = self._new_job(payload, delay, traceparent)
        await self._client.put(key, value)
        return job_id

    async def run_worker(self, handler: Handler, options: WorkerOptions | None = None) -> None:
        """Runs jobs, through outages and denials. Cancelling it stops it gracefully.

        The handler is an `async def`. Returning completes its job, and raising fails the attempt. It is cancelled when
        its claim is lost, at its timeout, or when the time for a shutdown has passed.
        """
        if not callable(handler) or _is_blocking(handler):
            raise TypeError("a handler is an `async def`; it can run blocking code with asyncio.to_thread")
        await run_worker(self._client, self._keys, handler, options or WorkerOptions())


def _is_blocking(handler: Handler) -> bool:
    """A lambda or a decorator may return the coroutine of another function."""
    if not inspect.isroutine(handler) or handler.__name__ == "<lambda>":
        return False
    return not any(map(inspect.iscoroutinefunction, (handler, inspect.unwrap(handler))))
