"""python_work.py SEEDS: runs each load that its input names with a time, and prints its rate. It suits 0.7.0 too."""

import asyncio
import itertools
import random
import secrets
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing

import kvstore.aio
from kvstore.queues import AsyncQueue, Job, WorkerOptions

KEYS = [(2**128 * number // 20_000).to_bytes(16) for number in range(20_000)]
VALUE = random.Random(1).randbytes(256)
CALLERS = {"thread": 1, "task": 1, "threads": 16, "tasks": 64}
JOBS = 2_000
WATCHERS = 1_000


def repeat(step: Callable[[], object], ends: float) -> int:
    return next(count for count in itertools.count(1) if (step(), time.monotonic() >= ends)[1])


class Work:
    def __init__(self, seeds: str) -> None:
        self.blocking = kvstore.Client(seeds, timeout=60)
        self.kv = kvstore.aio.Client(seeds, timeout=60)
        self.began = self.ends = 0.0

    async def rate_of(self, load: str, seconds: float) -> float:
        await self.kv.get(KEYS[0])
        self.blocking.get(KEYS[0])
        self.start(seconds)
        kind, _, callers = load.partition(":")
        count: int = await (self.calls(kind, callers) if callers else getattr(self, kind)())
        return count / (time.monotonic() - self.began)

    def start(self, seconds: float) -> None:
        self.began = time.monotonic()
        self.ends = self.began + seconds

    async def fill(self) -> int:
        batch = kvstore.WriteBatch()
        for key in KEYS:
            batch.put(key, VALUE)
        return await self.kv.batch(batch)

    async def calls(self, kind: str, callers: str) -> int:
        def step() -> None:
            key = random.choice(KEYS)
            assert self.blocking.put(key, VALUE) if kind == "put" else self.blocking.get(key) == VALUE

        async def task() -> int:
            count = 0
            while time.monotonic() < self.ends:
                key, count = random.choice(KEYS), count + 1
                assert await self.kv.put(key, VALUE) if kind == "put" else await self.kv.get(key) == VALUE
            return count

        if callers.startswith("task"):
            return sum(await asyncio.gather(*(task() for _ in range(CALLERS[callers]))))
        with ThreadPoolExecutor(CALLERS[callers]) as pool:
            return sum(pool.map(lambda _: repeat(step, self.ends), range(CALLERS[callers])))

    async def scan(self) -> int:
        def step() -> None:
            assert sum(row.value == VALUE for row in self.blocking.scan()) == len(KEYS)

        return len(KEYS) * repeat(step, self.ends)

    async def transaction(self) -> int:
        """Reads and writes 500 keys of all regions. 0.7.0 has no multi-get in a transaction."""

        def rewrite(tx: kvstore.Transaction) -> None:
            keys = random.sample(KEYS, 500)
            for key, value in zip(keys, tx.multi_get(keys) if hasattr(tx, "multi_get") else map(tx.get, keys)):
                tx.put(key, value or b"")

        return repeat(lambda: self.blocking.transact(rewrite), self.ends)

    async def jobs(self) -> int:
        """One worker with the default options drains a backlog. Its handler does nothing."""

        async def handle(_: Job) -> None:
            if next(numbers) == JOBS:
                worker.cancel()

        queue, numbers = AsyncQueue(self.kv, secrets.token_hex(4)), itertools.count(1)
        for _ in range(JOBS // 500):
            await self.kv.transact(lambda tx: [queue.enqueue_in(tx, "job") for _ in range(500)])
        self.start(0)
        worker = asyncio.create_task(queue.run_worker(handle, WorkerOptions()))
        await asyncio.wait([worker])
        return JOBS

    async def watchers(self) -> int:
        """Counts deliveries. Each put follows when all tasks have seen the one before."""

        async def follow() -> None:
            async with aclosing(self.kv.watch(key, from_now=True)) as batches:
                await anext(batch async for batch in batches if batch.is_current)
                seen.put_nowait(None)
                async for batch in batches:
                    for _ in batch.changes:
                        seen.put_nowait(None)

        async def all_have_seen() -> None:
            for _ in range(WATCHERS):
                await seen.get()

        key, seen, seconds, count = secrets.token_hex(4), asyncio.Queue[None](), self.ends - self.began, 0
        tasks = [asyncio.create_task(follow()) for _ in range(WATCHERS)]
        await all_have_seen()
        self.start(seconds)
        while time.monotonic() < self.ends:
            await self.kv.put(key, "changed")
            await all_have_seen()
            count += WATCHERS
        ended = time.monotonic()
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        self.began += time.monotonic() - ended
        return count


async def main() -> None:
    work = Work(sys.argv[1])
    while line := await asyncio.to_thread(sys.stdin.readline):
        load, seconds = line.split()
        print(await work.rate_of(load, float(seconds)), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
