"""The slots of one worker, and its shutdown. A job is claimed only when a slot is free for it."""

import asyncio
import time
from contextlib import aclosing, suppress

from .. import aio
from .._errors import KvError
from .._values import to_seconds
from ._board import Board, Offer
from ._delay import ClaimDelay
from ._finder import Finder
from ._gate import Gate, gate_of
from ._layout import Keys
from ._options import WorkerOptions
from ._outages import Outages
from ._place import Place
from ._runner import Handler, Runner


class _Slots:
    """The way of an offered job: the wait for rivals and for the gate, and the attempt."""

    def __init__(self, board: Board, runner: Runner, gate: Gate, outages: Outages) -> None:
        self.stopped = asyncio.Event()
        self._board = board
        self._runner = runner
        self._gate = gate
        self._outages = outages
        self._delay = ClaimDelay()

    async def run(self, job: Offer, place: Place) -> None:
        # A worker with a backlog does not wait.
        is_idle = self._board.until_next_scan() > 0
        if is_idle and (delay := self._delay.next()):
            await asyncio.sleep(delay)
            if self._board.drop_if_taken(job):
                return
            self._delay.on_still_free(delay)
        outcome = "lost"
        try:
            wants_alone = self._runner.wants_alone(job)
            is_alone = await self._gate.enter(place.slot, wants_alone=wants_alone, stopped=self.stopped)
            began = time.monotonic()
            if not self.stopped.is_set():
                outcome = await self._runner.run(job, place, is_alone=is_alone)
            if is_idle and outcome == "missed":
                self._delay.on_missed(time.monotonic() - began)
        except KvError as cause:
            self._board.on_outage()
            with suppress(KvError):  # The finder reports a closed client.
                await self._outages.pause(cause)
        finally:
            self._board.on_ended(job, outcome)


async def run_worker(client: aio.Client, keys: Keys, handler: Handler, options: WorkerOptions) -> None:
    board = Board(keys, options)
    outages = Outages(client, keys.name)
    finder = Finder(client, keys, board, outages, options.concurrency)
    runner = Runner(client, keys, handler, options, outages)
    jobs = _Slots(board, runner, gate_of(client), outages)
    slots = asyncio.Semaphore(options.concurrency)
    running = set[asyncio.Task[None]]()
    waiting = set[Place]()

    async def run_in_slot(job: Offer) -> None:
        place = Place(waiting)
        place.slot.callback(slots.release)
        place.slot.callback(finder.wake)
        place.slot.callback(board.on_left_slot, job)
        try:
            await jobs.run(job, place)
        finally:
            finder.wake()
            place.end()

    try:
        async with aclosing(finder):
            while True:
                await slots.acquire()
                task = asyncio.create_task(run_in_slot(await finder.next()))
                running.add(task)
                task.add_done_callback(running.discard)
    except asyncio.CancelledError:
        jobs.stopped.set()
        if running:
            await asyncio.wait(running, timeout=to_seconds(options.shutdown_timeout))
        raise
    finally:
        jobs.stopped.set()
        runner.abort()
        await asyncio.gather(*running)
