"""Spaces and logs a worker's retries while the cluster is unavailable, read-only or denies it."""

import asyncio
import logging
import random
import time

from .. import aio
from .._errors import KvError

_LOG_SECONDS = 60

log = logging.getLogger("kvstore")


class Outages:
    def __init__(self, client: aio.Client, queue: str) -> None:
        self._client = client
        self._queue = queue
        self._next_log = 0.0

    async def pause(self, cause: KvError) -> None:
        """Raises UnavailableError if the client is closed."""
        self._client._connection.check_open()
        if time.monotonic() >= self._next_log:
            self._next_log = time.monotonic() + _LOG_SECONDS
            log.warning("the worker of %s is degraded, and will try again: %s", self._queue, cause)
        await asyncio.sleep(random.uniform(0.5, 1))
