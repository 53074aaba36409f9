"""The slots of one worker, and its shutdown. A job is claimed only when a slot is free for it."""

import asyncio
from contextlib import aclosing, suppress

from .. import aio
from .._errors import KvError
from .._values import to_seconds
from ._board import Board, Offer
from ._finder import Finder
from ._layout import Keys
from ._options import WorkerOptions
from ._outages import Outages
from ._runner import Handler, Runner


async def run_worker(client: aio.Client, keys: Keys, handler: Handler, options: WorkerOptions) -> None:
    board = Board(keys, options)
    outages = Outages(client, keys.name)
    finder = Finder(client, keys, board, outages, options.concurrency)
    runner = Runner(client, keys, handler, options, outages)
    slots = asyncio.Semaphore(options.concurrency)
    running = set[asyncio.Task[None]]()

    async def run_in_slot(job: Offer) -> None:
        outcome = "lost"
        try:
            outcome = await runner.run(job)
        except KvError as cause:
            with suppress(KvError):  # The finder reports a closed client.
                await outages.pause(cause)
        finally:
            board.on_ended(job, outcome)
            finder.wake()
            slots.release()

    try:
        async with aclosing(finder):
            while True:
                await slots.acquire()
                task = asyncio.create_task(run_in_slot(await finder.next()))
                running.add(task)
                task.add_done_callback(running.discard)
    except asyncio.CancelledError:
        if running:
            await asyncio.wait(running, timeout=to_seconds(options.shutdown_timeout))
        raise
    finally:
        runner.abort()
        await asyncio.gather(*running)
