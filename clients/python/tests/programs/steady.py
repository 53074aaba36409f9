"""Starts adds and watches at a steady rate, in threads and tasks, until its input ends. Reports their outcome."""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing

import kvstore

KEYS = [bytes([first, 2]) for first in range(0, 256, 26)]


async def first_batch(kv):
    async with aclosing(kv.watch("watched/")) as batches:
        await anext(batches)


async def main(address):
    loop = asyncio.get_running_loop()
    with kvstore.Client(address) as blocking, ThreadPoolExecutor(64) as threads:
        async with kvstore.aio.Client(address) as kv:
            blocking.exists(KEYS[0])
            await kv.exists(KEYS[0])
            print("ready", flush=True)
            ended = loop.run_in_executor(None, sys.stdin.read)
            calls, add_count = [], 0
            while not ended.done():
                # Each wave of tasks is large enough to share one request.
                calls += [asyncio.create_task(kv.add(key)) for key in KEYS]
                calls.append(asyncio.create_task(first_batch(kv)))
                add_count += len(KEYS) + len(KEYS[::2])
                for key in KEYS[::2]:
                    calls.append(loop.run_in_executor(threads, blocking.add, key))
                    await asyncio.sleep(0.06)
            errors = [one for one in await asyncio.gather(*calls, return_exceptions=True) if isinstance(one, Exception)]
            total = sum([int(await kv.get(key)) for key in KEYS])
    assert errors or total == add_count, f"{add_count} adds gave {total}"
    print(f"{len(errors)} of {len(calls)} failed {errors[:2]}")


asyncio.run(main(sys.argv[1]))
