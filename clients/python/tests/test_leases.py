"""A lock or a claim ends when either clock says so."""

import asyncio
import logging
import time
import unittest
import uuid
from unittest import mock

from proxy import Proxy
from support import PATIENCE, SEEDS

import kvstore
from kvstore.queues import AsyncQueue, WorkerOptions

TTL = 3600


class Leases(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        logging.disable(logging.ERROR)
        self.addCleanup(logging.disable, logging.NOTSET)
        self.name = f"leases/{uuid.uuid4()}"
        self.ahead = {"time": 0, "monotonic": 0}
        clocks = {name: lambda name=name: getattr(time, name)() + self.ahead[name] for name in self.ahead}
        self.enterContext(mock.patch("kvstore._lease.time", **clocks))

    def connect(self, kind, *change):
        return kind(self.enterContext(Proxy(*change)).address if change else SEEDS, timeout=PATIENCE)

    def test_a_lock_ends_by_either_clock(self):
        for clock in self.ahead:
            with self.subTest(clock), self.connect(kvstore.Client) as kv, kv.lock(self.name, ttl=TTL) as lock:
                self.assertTrue(lock.is_held)
                self.ahead[clock] += TTL
                self.assertFalse(lock.is_held)

    def test_a_clock_that_is_set_back_gives_a_lock_no_time(self):
        with self.connect(kvstore.Client) as kv, kv.lock(self.name, ttl=TTL) as lock:
            self.ahead |= {"time": -10 * TTL, "monotonic": TTL}
            self.assertFalse(lock.is_held)

    def test_a_lock_counts_from_before_its_request(self):
        def slow(path, lines):
            self.ahead["time"] += TTL / 2 if path == "/v1/acquire" else 0
            return lines

        with self.connect(kvstore.Client, slow) as kv, kv.lock(self.name, ttl=TTL) as lock:
            self.assertLess(lock._lease.seconds_left, TTL / 2)

    def test_a_lock_that_comes_late_is_renewed_before_its_use(self):
        def slow(path, lines):
            self.ahead["time"] += delays.pop() if path == "/v1/acquire" else 0
            return lines

        delays = [0, TTL]
        with self.connect(kvstore.Client, slow) as kv, kv.lock(self.name, ttl=TTL) as lock:
            self.assertEqual((True, []), (lock.is_held, delays))

    async def test_a_handler_is_cancelled_after_the_sleep_of_its_machine(self):
        async def sleep(_):
            self.ahead["time"] += TTL
            try:
                await asyncio.Event().wait()
            finally:
                cancelled.set()

        cancelled = asyncio.Event()
        async with self.connect(kvstore.aio.Client) as kv:
            await self.run_worker(kv, sleep, cancelled.wait())

    async def test_no_handler_starts_after_a_pause_has_outlasted_its_claim(self):
        def pause(_, lines):
            self.ahead["time"] += TTL if b'"claimed"' in lines[0] and not self.ahead["time"] else 0
            outcomes.extend(lines)
            return lines

        async def handle(job):
            attempts.put_nowait((job.attempt, sum(b'"released"' in line for line in outcomes)))

        outcomes, attempts = [], asyncio.Queue()
        async with self.connect(kvstore.aio.Client, pause) as kv:
            self.assertEqual((1, 1), await self.run_worker(kv, handle, attempts.get()))

    async def run_worker(self, kv, handler, until):
        queue = AsyncQueue(kv, self.name)
        await queue.enqueue("job")
        worker = asyncio.create_task(queue.run_worker(handler, WorkerOptions(claim_ttl=TTL, shutdown_timeout=0)))
        try:
            return await asyncio.wait_for(until, PATIENCE)
        finally:
            worker.cancel()
            await asyncio.wait([worker])
