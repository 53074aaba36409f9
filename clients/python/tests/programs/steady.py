"""Starts adds at a steady rate, from threads and from tasks, until its input ends. Then it reports their outcome."""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor

import kvstore

KEYS = [bytes([first, 2]) for first in range(0, 256, 26)]


async def main(address):
    loop = asyncio.get_running_loop()
    with kvstore.Client(address) as blocking, ThreadPoolExecutor(64) as threads:
        async with kvstore.aio.Client(address) as kv:
            blocking.exists(KEYS[0])
            await kv.exists(KEYS[0])
            print("ready", flush=True)
            ended = loop.run_in_executor(None, sys.stdin.read)
            calls = []
            while not ended.done():
                # Each wave of tasks is large enough to share one gRPC call.
                calls += [asyncio.create_task(kv.add(key)) for key in KEYS]
                for key in KEYS[::2]:
                    calls.append(loop.run_in_executor(threads, blocking.add, key))
                    await asyncio.sleep(0.06)
            errors = [one for one in await asyncio.gather(*calls, return_exceptions=True) if isinstance(one, Exception)]
            total = sum([int(await kv.get(key)) for key in KEYS])
    assert errors or total == len(calls), f"{len(calls)} adds gave {total}"
    print(f"{len(errors)} of {len(calls)} failed {errors[:2]}")


asyncio.run(main(sys.argv[1]))
