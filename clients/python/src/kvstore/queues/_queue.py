"""The queue of each client."""

import inspect
import math
import secrets
import time
from typing import Any

from .. import aio
from .._client import Client
from .._errors import InvalidRequestError
from .._session import BATCH
from .._transaction import BaseTransaction
from .._values import Data, Duration, field_of, to_bytes, to_json, to_seconds
from .._waiting import run_blocking
from ._options import DELAY_SECONDS_MAX, WorkerOptions
from ._runner import Handler
from ._worker import Worker

Payload = Data | dict[str, Any] | list[Any]


class _BaseQueue:
    def __init__(self, name: str) -> None:
        if not 0 < len(to_bytes(name)) <= 256 or "#" in name:
            raise InvalidRequestError("a queue's name has 1 to 256 bytes, and no #")
        self.name = name

    def enqueue_in(
        self, tx: BaseTransaction, payload: Payload, *, delay: Duration = 0, traceparent: str | None = None
    ) -> str:
        """Adds a job if the transaction commits, and returns its id. It causes no conflict."""
        job_id, operation = self._new_job(payload, delay, traceparent)
        tx._add_job_operation(operation)
        return job_id

    def _new_job(self, payload: Payload, delay: Duration, traceparent: str | None) -> tuple[str, bytes]:
        if not (seconds := to_seconds(delay)) <= DELAY_SECONDS_MAX:
            raise InvalidRequestError(f"a delay is at most 3,650 days, not {delay}")
        job_id = f"{time.time_ns() // 1_000_000:012x}{secrets.token_hex(10)}"
        # The id's time is rounded down.
        delay_ms = math.ceil(seconds * 1000) + (seconds < DELAY_SECONDS_MAX - 1) if seconds > 0 else 0
        fields = {"op": "enqueue", "queue": self.name, "id": job_id, "delay_ms": delay_ms, "traceparent": traceparent}
        value = field_of(b"value", to_json(payload) if isinstance(payload, dict | list) else payload)
        return job_id, b"%b,%b" % (to_json(fields)[:-1], value)


class Queue(_BaseQueue):
    """A work queue for a producer with the blocking client. Its keys begin with `NAME#queue/`."""

    def __init__(self, client: Client, name: str) -> None:
        if isinstance(client, aio.Client):
            raise TypeError("Queue takes a kvstore.Client; use AsyncQueue with a kvstore.aio.Client")
        super().__init__(name)
        self._client = client

    def enqueue(self, payload: Payload, *, delay: Duration = 0, traceparent: str | None = None) -> str:
        """Adds a job, and returns its id. A dict or a list is stored as JSON."""
        job_id, operation = self._new_job(payload, delay, traceparent)
        run_blocking(self._client._session.call(BATCH, operation, once=True))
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
        job_id, operation = self._new_job(payload, delay, traceparent)
        await self._client._session.call(BATCH, operation, once=True)
        return job_id

    async def run_worker(self, handler: Handler, options: WorkerOptions | None = None) -> None:
        """Runs jobs, through outages and denials. Cancelling it stops it gracefully.

        The handler is an `async def`. Returning completes its job, and raising fails the attempt. It is cancelled when
        its claim is lost, at its timeout, or when the time for a shutdown has passed.
        """
        if not callable(handler) or _is_blocking(handler):
            raise TypeError("a handler is an `async def`; it can run blocking code with asyncio.to_thread")
        await Worker(self._client, self.name, handler, options or WorkerOptions()).run()


def _is_blocking(handler: Handler) -> bool:
    """A lambda or a decorator may return the coroutine of another function."""
    if not inspect.isroutine(handler) or handler.__name__ == "<lambda>":
        return False
    return not any(map(inspect.iscoroutinefunction, (handler, inspect.unwrap(handler))))
