import asyncio
import itertools
import json
import logging
import unittest
import uuid
from contextlib import suppress
from unittest import mock

from proxy import Proxy, losing
from support import PATIENCE, SEEDS

import kvstore
from kvstore.queues import AsyncQueue, Queue, WorkerOptions


class Queues(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        logging.disable(logging.ERROR)
        self.addCleanup(logging.disable, logging.NOTSET)
        self.kv = await self.enterAsyncContext(kvstore.aio.Client(SEEDS, timeout=PATIENCE))
        self.name = f"queue/{uuid.uuid4()}"
        self.queue = AsyncQueue(self.kv, self.name)
        self.started = asyncio.Queue()

    def start(self, handler, **options):
        options = {"shutdown_timeout": 0, "claim_ttl": 3600, **options}
        worker = asyncio.create_task(self.queue.run_worker(handler, WorkerOptions(**options)))
        self.addAsyncCleanup(self.stop, worker)
        return worker

    async def stop(self, worker):
        worker.cancel()
        await asyncio.wait([worker])

    async def hang(self, job):
        self.started.put_nowait((job, asyncio.current_task()))
        await asyncio.Event().wait()

    async def rows(self, count, part=""):
        async with asyncio.timeout(PATIENCE):
            while len(rows := [row async for row in self.kv.scan(f"{self.name}#queue/{part}")]) != count:
                await asyncio.sleep(0.01)
        return rows

    async def until(self, condition):
        async with asyncio.timeout(PATIENCE):
            while not condition():
                await asyncio.sleep(0.01)

    async def test_rejected_completions_wait_outside_the_slots_and_the_rest_is_postponed(self):
        def write(tx, job):
            if is_full and job.payload == b"full":
                raise rejection
            tx.add(self.name)

        async def handle(job):
            attempts.append(job.attempt)
            await job.complete(lambda tx: write(tx, job))

        attempts, is_full, rejection = [], True, kvstore.KvError("quota reached")
        rejection.kind = "disk_full"
        for _ in range(5):
            await self.queue.enqueue("full")
        with mock.patch("kvstore.queues._place.WAITING_MAX", 3):
            self.start(handle, concurrency=1, handler_timeout=60)
            postponed = await self.rows(2, "delayed/")
            await self.kv.delete_range(f"{self.name}#queue/delayed/")
            await self.queue.enqueue("other")
            await self.rows(3, "ready/")
            is_full = False
            await self.rows(0, "ready/")

        self.assertEqual([row.value for row in postponed], [b'{"postponed":1}\nfull'] * 2)
        self.assertEqual((attempts, await self.kv.get(self.name)), ([1] * 6, b"4"))

    async def test_two_workers_run_each_job_once(self):
        async def handle(job):
            seen.append(job.json()["n"])
            await job.complete(lambda tx: tx.add(self.name))

        seen = []
        with kvstore.Client(SEEDS, timeout=PATIENCE) as blocking:
            Queue(blocking, self.name).enqueue({"n": 0}, delay=0.05)
        self.start(handle)
        self.start(handle)
        await self.kv.transact(lambda tx: [self.queue.enqueue_in(tx, {"n": n}) for n in range(1, 50)])
        await self.rows(0)
        self.assertEqual((list(range(50)), b"50"), (sorted(seen), await self.kv.get(self.name)))

    async def test_failures_end_as_dead_letters(self):
        async def forgets_to_await(job):
            job.complete(lambda tx: job.json())

        await self.kv.put(f"{self.name}#queue/ready/00/{0:032}", "[]\n")
        await self.queue.enqueue("no JSON")
        self.start(forgets_to_await, attempts_max=3, retry_delay=0.01)
        malformed, failed = await self.rows(2, "dead/")
        header = json.loads(failed.value.removesuffix(b"\nno JSON"))
        self.assertEqual((b"[]\n", 3), (malformed.value, header["attempts"]))
        self.assertIn("JSONDecodeError", header["error"])

    async def test_a_dead_letter_and_the_log_name_every_cause(self):
        async def handle(_):
            try:
                raise ExceptionGroup("x" * 3000, [OSError("mailbox is full"), KeyError("ann")])
            except ExceptionGroup as group:
                raise RuntimeError("no mail") from group

        logging.disable(logging.NOTSET)
        with self.assertLogs("kvstore", logging.ERROR) as logs:
            await self.queue.enqueue("job")
            self.start(handle, attempts_max=1)
            [dead] = await self.rows(1, "dead/")
            await self.until(lambda: logs.output)
        error = json.loads(dead.value.removesuffix(b"\njob"))["error"]
        self.assertRegex(error, "(?s)RuntimeError: no mail.*mailbox is full.*'ann'.*in handle")
        self.assertIsInstance(logs.records[0].exc_info[1], RuntimeError)

    async def test_a_completion_is_retried_through_an_outage(self):
        def add(tx):
            if failures:
                raise failures.pop()
            tx.add(self.name)

        failures = [kvstore.ReadOnlyError("read-only"), kvstore.ConflictError("conflicts")]
        await self.queue.enqueue("job")
        self.start(lambda job: job.complete(add), attempts_max=1)
        await self.until(lambda: not failures)
        await self.rows(0)
        self.assertEqual(b"1", await self.kv.get(self.name))

    async def test_a_timeout_fails_the_attempt_although_the_handler_continues(self):
        async def stubborn(_):
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            await done.wait()

        done = asyncio.Event()
        await self.queue.enqueue("job")
        self.start(stubborn, attempts_max=1, handler_timeout=0.05)
        self.addCleanup(done.set)
        [dead] = await self.rows(1, "dead/")
        self.assertIn(b"timeout of 0.05 s", dead.value)

    async def test_after_a_crash_a_last_attempt_runs_alone_and_only_its_crash_is_final(self):
        async def handle(job):
            beside.append(len(running))
            running.add(job)
            await asyncio.sleep(0.05)
            running.remove(job)

        running, beside = set(), []
        crashed = '{"attempts":1,"claim":"%s","claim_ms":0}\njob'
        await self.kv.put(f"{self.name}#queue/ready/00/{0:032}", crashed % "alone-0")
        await self.kv.put(f"{self.name}#queue/ready/01/{1:032}", crashed % "1")
        await self.kv.put(f"{self.name}/other#queue/ready/02/{2:032}", crashed % "2")
        self.start(handle, attempts_max=1)
        self.queue = AsyncQueue(self.kv, f"{self.name}/other")
        self.start(handle, attempts_max=1)
        await self.until(lambda: len(beside) == 2)
        [dead] = await self.rows(1, "dead/")
        self.assertEqual(([0, 0], True), (beside, dead.key.endswith(b"0")))

    async def test_a_lost_response_costs_a_job_no_attempt(self):
        losses = itertools.cycle([True, False])
        await self.queue.enqueue("job")
        with Proxy(losing(losses)) as proxy:
            async with kvstore.aio.Client(proxy.address, timeout=PATIENCE) as lossy:
                self.queue = AsyncQueue(lossy, self.name)
                worker = self.start(lambda job: job.complete(lambda tx: tx.add(self.name, job.attempt)))
                await self.rows(0)
                await self.stop(worker)
        self.assertEqual(b"1", await self.kv.get(self.name))

    async def test_a_lost_claim_cancels_the_handler_and_commits_nothing(self):
        await self.queue.enqueue("job")
        self.start(self.hang, claim_ttl=1, retry_delay=3600)
        job, handling = await self.started.get()
        [row] = await self.rows(1)
        await self.kv.put(row.key, '{"claim":"other","claim_ms":3600000}\njob')
        await asyncio.wait([handling])
        with self.assertRaises(kvstore.ClaimLostError):
            await job.complete(lambda tx: tx.put(self.name, ""))
        self.assertEqual((True, None), (handling.cancelled(), await self.kv.get(self.name)))

    async def test_the_job_of_a_dead_worker_returns(self):
        await self.kv.put(f"{self.name}#queue/ready/00/{0:032}", '{"attempts":1,"claim":"dead","claim_ms":50}\njob')
        self.start(self.hang)
        job, _ = await self.started.get()
        self.assertEqual((2, b"job"), (job.attempt, job.payload))

    async def test_a_shutdown_returns_a_cancelled_job_unchanged(self):
        worker = self.start(self.hang)
        await self.queue.enqueue("job")
        await self.started.get()
        await self.stop(worker)
        self.assertEqual(b"{}\njob", (await self.rows(1))[0].value)

    async def test_a_shutdown_waits_for_handlers(self):
        async def handle(job):
            worker.cancel()
            await asyncio.sleep(0.05)

        await self.queue.enqueue("job")
        worker = self.start(handle, shutdown_timeout=PATIENCE)
        await asyncio.wait([worker])
        self.assertEqual([], (await self.kv.scan_page(self.name)).rows)

    async def test_a_worker_ends_with_its_client(self):
        worker = self.start(self.hang)
        await self.queue.enqueue("job")
        await self.started.get()
        await self.kv.close()
        with self.assertRaisesRegex(kvstore.UnavailableError, "closed"):
            await worker

    async def test_limits(self):
        for arguments in ({"payload": bytes(65537)}, {"payload": "", "delay": float("nan")}):
            with self.assertRaises(kvstore.InvalidRequestError):
                await self.queue.enqueue(**arguments)
        with self.assertRaisesRegex(TypeError, "async def"):
            await self.queue.run_worker(print)
        self.assertRaises(kvstore.InvalidRequestError, WorkerOptions, concurrency=0)
        self.assertRaises(kvstore.InvalidRequestError, AsyncQueue, self.kv, "a#b")
        self.assertRaises(TypeError, Queue, self.kv, "a")
