"""A Python application with both sites: a worker, a watcher, a lock holder and a writer. It runs until its input ends.

Arguments: the seeds, the CA file and the token file of each site. It prints a line once it watches and holds its
lock, and at the end what it has seen as JSON.
"""

import asyncio
import json
import sys
import time
from collections import Counter
from pathlib import Path

import kvstore
from kvstore.queues import AsyncQueue, Job, WorkerOptions

seen = Counter[str]()
errors: list[str] = []
acknowledged: list[int] = []
mirror: dict[bytes, bytes] = {}
pauses = [0.0]


async def write(kv: kvstore.aio.Client, queue: AsyncQueue) -> None:
    """Each number is counted once by an add, and once by its job."""
    for number in range(sys.maxsize):
        began = time.monotonic()
        try:
            await kv.add(f"py/added/{number}")
            await kv.transact(lambda tx, number=number: queue.enqueue_in(tx, str(number)))
            acknowledged.append(number)
            seen["stale"] += await kv.get(f"py/added/{number}") != b"1"
        except kvstore.KvError as error:
            errors.append(repr(error))
        pauses.append(time.monotonic() - began)
        if seen["ended"]:
            return
        await asyncio.sleep(0.05)


async def handle(job: Job) -> None:
    await job.complete(lambda tx: tx.add(b"py/handled/" + job.payload))


async def watch(kv: kvstore.aio.Client) -> None:
    async for batch in kv.watch("py/"):
        seen["batches"] += 1
        for change in batch.changes:
            if change.kind == "put":
                mirror[change.key] = change.value
            else:
                end = change.key + b"\0" if change.kind == "delete" else change.end or b"\xff"
                for key in [key for key in mirror if change.key <= key < end]:
                    del mirror[key]


async def hold(kv: kvstore.aio.Client) -> None:
    while True:
        try:
            async with kv.lock("python lock", ttl=10) as lock:
                seen["locks"] += 1
                while lock.is_held:
                    await asyncio.sleep(0.05)
        except kvstore.KvError as error:
            seen[type(error).__name__] += 1


async def main(arguments: list[str]) -> None:
    sites = [
        kvstore.Site(seeds, tls=kvstore.Tls(ca), token=Path(token).read_text())
        for seeds, ca, token in (arguments[:3], arguments[3:])
    ]
    async with kvstore.aio.Client(sites) as kv:
        queue = AsyncQueue(kv, "python")
        writer = asyncio.create_task(write(kv, queue))
        work = (queue.run_worker(handle, WorkerOptions(claim_ttl=10)), watch(kv), hold(kv))
        others = [asyncio.create_task(one) for one in work]
        while not (seen["batches"] and seen["locks"]):
            for ended in (await asyncio.wait(others, timeout=0.05))[0]:
                ended.result()
        print("started", flush=True)
        await asyncio.to_thread(sys.stdin.read)
        seen["ended"] = 1
        await writer
        while not any(task.done() for task in others):
            rows = {row.key: row.value async for row in kv.scan("py/")}
            if rows == mirror and all(f"py/handled/{number}".encode() in rows for number in acknowledged):
                break
            await asyncio.sleep(0.2)
        errors.extend(f"a task has ended: {task}" for task in others if task.done())
        for task in others:
            task.cancel()
        await asyncio.wait(others)
    print(json.dumps({"acknowledged": acknowledged, "errors": errors, "pause": max(pauses), "seen": seen}))


asyncio.run(main(sys.argv[1:]))
