"""The slots of one worker, and its shutdown. It asks its store for as many jobs as it has free slots."""

import asyncio
import time
from contextlib import suppress

from .. import aio
from .._errors import InvalidRequestError, KvError
from .._exchange import Route
from .._http import Message
from .._values import to_json, to_seconds
from ._gate import gate_of
from ._options import WorkerOptions
from ._place import Place
from ._runner import Handler, Runner

_POLL = Route("POST /v1/jobs?", is_lasting=True)
_POLL_SECONDS = 10


class Worker:
    def __init__(self, client: aio.Client, queue: str, handler: Handler, options: WorkerOptions) -> None:
        self._session, self._gate, self._options = client._session, gate_of(client), options
        self._runner = Runner(client, queue, handler, options)
        self._fields = {"queue": queue, "attempts_max": options.attempts_max}
        for name in ("claim_ttl", "retry_delay", "retry_delay_max"):
            self._fields[f"{name}_ms"] = int(to_seconds(getattr(options, name)) * 1000)
        self._free_count = options.concurrency
        self._freed, self._stopped = asyncio.Event(), asyncio.Event()
        self._running, self._waiting = set[asyncio.Task[None]](), set[Place]()

    async def run(self) -> None:
        try:
            while True:
                for offer in await self._poll():
                    self._free_count -= 1
                    self._running.add(task := asyncio.create_task(self._run_in_slot(offer)))
                    task.add_done_callback(self._running.discard)
        except asyncio.CancelledError:
            self._stopped.set()
            if self._running:
                await asyncio.wait(self._running, timeout=to_seconds(self._options.shutdown_timeout))
            raise
        finally:
            self._stopped.set()
            self._runner.abort()
            await asyncio.gather(*self._running)

    async def _poll(self) -> list[Message]:
        while not self._free_count:
            self._freed.clear()
            await self._freed.wait()
        call = self._session.new_call(_POLL, to_json(self._fields | {"count": self._free_count}))
        call.wait_until, call.deadline = time.monotonic() + _POLL_SECONDS, call.deadline + _POLL_SECONDS
        try:
            offers: list[Message] = (await self._session.run(call))["offers"]
        except InvalidRequestError:
            raise
        except KvError as cause:
            await self._runner.outages.pause(cause)
            return []
        return offers

    async def _run_in_slot(self, offer: Message) -> None:
        place = Place(self._waiting)
        place.slot.callback(self._free_slot)
        try:
            is_alone = await self._gate.enter(place.slot, wants_alone=offer["alone"], stopped=self._stopped)
            if not self._stopped.is_set():
                await self._runner.run(offer["job"], place, is_alone=is_alone)
        except KvError as cause:
            with suppress(KvError):  # The next poll reports a closed client.
                await self._runner.outages.pause(cause)
        finally:
            place.end()

    def _free_slot(self) -> None:
        self._free_count += 1
        self._freed.set()
