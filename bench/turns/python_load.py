"""python_load.py asyncio|threads SEEDS KEYS VALUE_BYTES: puts and gets of the Python client, as DrivenLoad.cs."""

import asyncio
import json
import math
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import kvstore.aio

from python_open_loop import OpenLoop
from turns import BUCKETS_PER_DOUBLING

BUCKETS = 32 * BUCKETS_PER_DOUBLING
FILL_ROWS = 50
THREADS_MAX = 1_024


class Load:
    def __init__(self, via: str, seeds: str, keys: int, value_bytes: int) -> None:
        self._via = via
        self._blocking = kvstore.Client(seeds, timeout=60)
        self._asyncio = kvstore.aio.Client(seeds, timeout=60)
        self._keys = [(2**128 * number // keys).to_bytes(16) for number in range(keys)]
        self._filler = random.randbytes(value_bytes - 16)
        self._latencies = [0] * BUCKETS
        self._callers: list[asyncio.Task[None]] = []
        self._stops = False
        timeout = int(os.environ.get("BENCH_TIMEOUT_MS", "60000")) / 1000
        self._open_loop = OpenLoop(seeds, timeout, self._keys, self._filler)

    async def obey(self, command: str, *words: str) -> list[int]:
        if command in ("offer", "saturate"):
            return await self._open_loop.run(command, *words)
        callers = words[0] if words else "0"
        if command == "take":
            latencies, self._latencies = self._latencies, [0] * BUCKETS
            return latencies
        self._stops = True
        await asyncio.gather(*self._callers)
        self._stops = False
        if command == "fill":
            for first in range(0, len(self._keys), FILL_ROWS):
                self._fill(self._keys[first : first + FILL_ROWS])
        self._callers = [asyncio.create_task(self._call(command)) for _ in range(int(callers))]
        return []

    def _fill(self, keys: list[bytes]) -> None:
        batch = kvstore.WriteBatch()
        for key in keys:
            batch.put(key, key + self._filler)
        self._blocking.batch(batch)

    async def _call(self, kind: str) -> None:
        if self._via == "threads":
            await asyncio.to_thread(self._call_blocking, kind)
        while not self._stops:
            began, key = time.monotonic(), random.choice(self._keys)
            if kind == "put":
                await self._asyncio.put(key, key + self._filler)
            else:
                self._check(key, await self._asyncio.get(key))
            self._count(began)

    def _call_blocking(self, kind: str) -> None:
        while not self._stops:
            began, key = time.monotonic(), random.choice(self._keys)
            if kind == "put":
                self._blocking.put(key, key + self._filler)
            else:
                self._check(key, self._blocking.get(key))
            self._count(began)

    def _check(self, key: bytes, value: bytes | None) -> None:
        if value != key + self._filler:
            raise ValueError(f"the value of key {key.hex()} is not what was written")

    def _count(self, began: float) -> None:
        self._latencies[int(BUCKETS_PER_DOUBLING * math.log2((time.monotonic() - began) * 1e6))] += 1


async def main() -> None:
    via, seeds, keys, value_bytes = sys.argv[1:]
    load = Load(via, seeds, int(keys), int(value_bytes))
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(THREADS_MAX + 1))
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await load.obey(*line.split())), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
