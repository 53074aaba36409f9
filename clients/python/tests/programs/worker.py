"""The Python counterpart of tests/Kv.Workers, with the same arguments."""

import asyncio
import os
import signal
import sys
import time
from types import SimpleNamespace

import kvstore
from kvstore.queues import AsyncQueue, WorkerOptions

name, seeds = sys.argv[1:3]
offset, claim_ttl, attempts = map(int, sys.argv[3:])

# Only the package gets the wrong clock.
clock = SimpleNamespace(**vars(time))
clock.time = lambda: time.time() + offset
clock.time_ns = lambda: time.time_ns() + offset * 10**9
for module_name, module in list(sys.modules.items()):
    if module_name.startswith("kvstore") and getattr(module, "time", None) is time:
        module.time = clock


async def handle(job):
    print(job.payload.decode(), flush=True)
    if job.payload == b"kill":
        os.kill(os.getpid(), signal.SIGKILL)
    # It ignores its cancellation, so that only the claim protects the writes.
    try:
        await asyncio.sleep(0.01)
    finally:
        await job.complete(lambda tx: tx.append(b"done/" + job.payload, "p"))


options = WorkerOptions(claim_ttl=claim_ttl, attempts_max=attempts, retry_delay_max=1)
asyncio.run(AsyncQueue(kvstore.aio.Client(seeds), name).run_worker(handle, options))
