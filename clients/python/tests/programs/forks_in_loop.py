"""Forks from an event loop whose tasks have calls in progress."""

import asyncio
import multiprocessing
import os

import kvstore.aio

kv = kvstore.aio.Client(os.environ["KVCTL_SEEDS"], timeout=100)
key = f"forks/loop/{os.getpid()}"
TASKS = 40


async def add_all():
    await asyncio.gather(*(kv.add(key) for _ in range(TASKS)))


async def main():
    await add_all()
    # The calls are gathered after two turns, and sent after three.
    for turns in (2, 3):
        adds = asyncio.create_task(add_all())
        for _ in range(turns):
            await asyncio.sleep(0)
        child = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(add_all()))
        child.start()
        await adds
        child.join()
        assert child.exitcode == 0
    assert await kv.get(key) == b"%d" % (5 * TASKS)


asyncio.run(main())
