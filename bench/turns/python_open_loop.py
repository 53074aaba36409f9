"""Calls of the Python client that may fail. Commands and results are those of OpenLoop.cs."""

import asyncio
import random
import time

import kvstore.aio

DONE, FAILED, IN_DOUBT = range(3)
SCAN_ROWS = 100
HOT_KEY = b"\xff" * 9


async def increment(tx: kvstore.aio.Transaction) -> None:
    tx.put(HOT_KEY, str(int(await tx.get(HOT_KEY) or 0) + 1))


class OpenLoop:
    def __init__(self, seeds: str, timeout: float, keys: list[bytes], filler: bytes) -> None:
        self._client = kvstore.aio.Client(seeds, timeout=timeout)
        self._timeout = timeout
        self._keys = keys
        self._filler = filler
        self._calls: list[int] = []
        self._began = 0.0

    async def run(self, command: str, kind: str, count: str, *words: str) -> list[int]:
        numbers = [float(word) for word in words]
        self._calls = []
        try:
            async with self._client.lock(b"\0", ttl=2 * self._timeout) as lock:
                self._began = time.monotonic()
                if command == "offer":
                    async with asyncio.TaskGroup() as calls:
                        await self._offer(calls, kind, numbers)
                else:
                    await asyncio.gather(*(self._repeat(kind, numbers[0]) for _ in range(int(count))))
                return [int(not lock.is_held), *self._calls]
        except kvstore.LockLostError:
            return [1, *self._calls]

    def _now(self) -> float:
        return time.monotonic() - self._began

    async def _offer(self, calls: asyncio.TaskGroup, kind: str, numbers: list[float]) -> None:
        due = 0.0
        for rate, seconds in zip(numbers[::2], numbers[1::2]):
            end = due + seconds
            while due < end:
                if due > self._now():
                    await asyncio.sleep(due - self._now())
                calls.create_task(self._call(kind, due))
                due += 1 / rate

    async def _repeat(self, kind: str, seconds: float) -> None:
        await self._call(kind, self._now())
        while self._now() < seconds:
            await self._call(kind, self._now())

    async def _call(self, kind: str, due: float) -> None:
        outcome = DONE
        try:
            await self._step(kind, random.randrange(len(self._keys) - SCAN_ROWS))
        except kvstore.InDoubtError:
            outcome = IN_DOUBT
        except (kvstore.UnavailableError, kvstore.ConflictError):
            outcome = FAILED
        self._calls += [int(due * 1e6), int((self._now() - due) * 1e6), outcome]

    async def _step(self, kind: str, number: int) -> None:
        key, other = self._keys[number], self._keys[number - len(self._keys) // 2]

        def put_both(tx: kvstore.aio.Transaction) -> None:
            tx.put(key, key + self._filler)
            tx.put(other, other + self._filler)

        if kind == "put":
            await self._client.put(key, key + self._filler)
        elif kind == "get":
            assert await self._client.get(key) == key + self._filler
        elif kind == "scan":
            assert len([row async for row in self._client.scan(start=key, limit=SCAN_ROWS)]) == SCAN_ROWS
        elif kind == "apart":
            await self._client.transact(put_both)
        else:
            await self._client.transact(increment)
