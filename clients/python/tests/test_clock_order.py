"""The order of the clock readings that locks and claims rest on. Both clients share this code.

The clock is fake, and a pause is a jump of it.
"""

import asyncio
import unittest
from unittest import mock

from kvstore._lease import Lease
from kvstore._proto import kv_pb2 as pb
from kvstore._values import Entry
from kvstore.queues import WorkerOptions
from kvstore.queues._board import Board, Offer
from kvstore.queues._claim import Claim
from kvstore.queues._place import Place
from kvstore.queues._layout import Keys, Record
from kvstore.queues._runner import Runner

TTL = 100
KEYS = Keys("q")
KEY = KEYS.ready("0" * 32).encode()


async def run_ready_tasks():
    for _ in range(20):
        await asyncio.sleep(0)


class ClockOrder(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.now = 0
        self.slept = 0  # Neither the monotonic clock nor the loop's counts it.
        self.pauses = []  # After each of the next readings of the clock.
        self.response_seconds = []
        loop = asyncio.get_running_loop()
        loop.set_debug(False)
        self.enterContext(mock.patch.object(loop, "time", lambda: self.now))
        clock = mock.Mock(monotonic=self.read_clock, time=lambda: 0)
        clock.clock_gettime = lambda _: self.slept + self.read_clock()
        for module in ("_holder_clock", "_lease", "queues._board"):
            self.enterContext(mock.patch(f"kvstore.{module}.time", clock))
        self.sites = mock.Mock(moves=0, finished_moves=lambda: self.sites.moves)
        self.store = mock.AsyncMock(timeout=TTL, write=self.write, compare_and_put=self.write, sites=self.sites)
        self.lease = Lease(self.store, b"lock", TTL, "owner")

    def read_clock(self):
        reading = self.now
        self.now += self.pauses.pop(0) if self.pauses else 0
        return reading

    async def write(self, *_, **__):
        if not self.response_seconds:
            await asyncio.Event().wait()
        self.now += self.response_seconds.pop(0)
        return mock.Mock(outcome=pb.WRITE_OUTCOME_APPLIED, revision=1)

    def assert_held_until(self, end):
        """The lease has no thread here, so only the clock can end it."""
        self.now = end - 1
        self.assertTrue(self.lease.is_held)
        self.now = end
        self.assertFalse(self.lease.is_held)

    async def test_a_lock_counts_from_before_its_put(self):
        self.response_seconds = [20]
        await self.lease._put()
        self.assert_held_until(95)

    async def test_a_lock_counts_from_before_the_touch_after_a_slow_put(self):
        self.response_seconds = [60, 20]
        await self.lease._put()
        self.assert_held_until(60 + 95)

    async def test_a_lock_counts_from_before_its_renewal(self):
        self.response_seconds = [10, 20]
        await self.lease._put()
        await self.lease._try_renew()
        self.assert_held_until(10 + 95)

    async def test_a_late_renewal_does_not_revive_a_lock(self):
        self.response_seconds = [40, 60]
        await self.lease._put()
        await self.lease._try_renew()
        self.assertFalse(self.lease.is_held)

    async def test_a_lock_counts_the_sleep_of_its_machine(self):
        self.response_seconds = [0]
        await self.lease._put()
        self.slept = 90
        self.assert_held_until(5)

    async def test_a_claim_ends_at_once_after_the_sleep_of_its_machine(self):
        self.response_seconds = [0]
        claim = Claim(self.store, KEY, b"", TTL, Place(set()))
        await claim.try_write(b"")
        renewing = asyncio.create_task(claim.renew_during(asyncio.Future()))
        await run_ready_tasks()
        self.slept, self.now = TTL, 0.2
        await run_ready_tasks()
        self.assertTrue(renewing.done())
        self.assertFalse(renewing.result())

    async def test_a_lock_that_the_left_site_grants_is_asked_for_at_the_new_site(self):
        for outcome, token in ((pb.WRITE_OUTCOME_CONDITION_FAILED, 0), (pb.WRITE_OUTCOME_APPLIED, 2)):

            async def write(*_, outcome=outcome, **__):
                if self.sites.moves:
                    return mock.Mock(outcome=outcome, revision=2)
                self.sites.moves = 1
                return mock.Mock(outcome=pb.WRITE_OUTCOME_APPLIED, revision=1)

            with self.subTest(token=token):
                self.sites.moves, self.store.write = 0, write
                lease = Lease(self.store, b"lock", TTL, "owner")
                await lease._put()
                self.assertEqual((token, token > 0), (lease.revision, lease.is_held))

    async def test_a_claim_counts_from_before_its_write(self):
        self.response_seconds = [20]
        claim = Claim(self.store, KEY, b"", TTL, Place(set()))
        await claim.try_write(b"")
        self.assertEqual(75, claim.seconds_left)

    async def test_a_claim_ends_on_time_after_a_pause_at_any_reading(self):
        for reading in range(8):
            with self.subTest(reading=reading):
                self.now, self.response_seconds, self.pauses = 0, [0], []
                claim = Claim(self.store, KEY, b"", TTL, Place(set()))
                await claim.try_write(b"")
                self.pauses = [0] * reading + [80]
                renewing = asyncio.create_task(claim.renew_during(asyncio.Future()))
                for now in (0, 40, 95):
                    self.now = max(self.now, now)
                    await run_ready_tasks()
                self.assertTrue(renewing.done())
                self.assertFalse(renewing.result())

    async def test_no_handler_starts_after_a_blocked_loop_has_outlasted_its_claim(self):
        self.response_seconds = [0]
        handler = mock.AsyncMock()
        runner = Runner(self.store, KEYS, handler, WorkerOptions(claim_ttl=TTL), mock.Mock())
        asyncio.get_running_loop().call_soon(setattr, self, "now", TTL)
        job = Offer(Entry(KEY, b"", 1, None), KEYS.parse(KEY), Record(b""))
        outcome = await runner.run(job, Place(set()), is_alone=False)
        handler.assert_not_called()
        self.assertEqual("released", outcome)

    async def test_the_claim_of_another_worker_counts_from_after_the_scan(self):
        board = Board(KEYS, WorkerOptions())
        row = Entry(KEY, Record(b"", claim="a", claim_ms=TTL * 1000).to_bytes(), 1, None)
        while board.begin_scan(is_watched=True) != 0:
            pass
        for now in (20, 119, 120):
            self.now = now
            board.on_page(0, [row], has_more=False)
            self.assertEqual(now == 120, board.take() is not None)
