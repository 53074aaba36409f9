"""Callers that do not wait for each other."""

import asyncio
import time
import unittest

from support import PATIENCE, SEEDS

import kvstore.aio
from kvstore._turns import Turn, Turns
from kvstore._window import Window


def turn_with(seconds_left):
    return Turn(time.monotonic() + seconds_left, timeout=1000)


class OverloadTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)

    async def test_transactions_of_one_key_run_a_few_times_each(self):
        runs = 0

        async def increment(tx):
            nonlocal runs
            runs += 1
            tx.put("overload/sum", str(int(await tx.get("overload/sum") or 0) + 1))

        async with kvstore.aio.Client(SEEDS, timeout=PATIENCE) as kv:
            await kv.delete("overload/sum")
            await asyncio.gather(*(kv.transact(increment) for _ in range(100)))
            self.assertEqual(b"100", await kv.get("overload/sum"))
        self.assertLessEqual(runs, 400)

    def test_the_newest_caller_goes_first_while_the_oldest_is_short_of_time(self):
        for work_seconds, expected in (1, 0), (300, 1):
            turns, waiting = Turns(), [turn_with(600), turn_with(1000)]
            for turn in waiting:
                turns.add(turn)
            self.assertIs(waiting[expected], turns.peek(work_seconds))

    def test_a_caller_that_cannot_finish_in_time_is_not_begun(self):
        turns = Turns()
        turns.add(turn_with(100))
        self.assertIsNone(turns.peek(work_seconds=200))

    async def test_slow_results_hold_new_calls_back_but_no_renewal(self):
        window, flying = Window(attempt_seconds=500), [turn_with(1000) for _ in range(40)]
        for turn in flying:
            await window.enter(turn, urgent=False)
        window.leave(flying[0], seconds=1)
        window.leave(flying[-1], seconds=450)

        self.assertFalse(await window.enter(turn_with(0.01), urgent=False))
        self.assertTrue(await window.enter(turn_with(0.01), urgent=True))

    async def test_a_stall_sends_no_backlog(self):
        window, flying = Window(attempt_seconds=0.01), [turn_with(1000) for _ in range(40)]
        for turn in flying:
            await window.enter(turn, urgent=False)
        window.leave(flying[0], seconds=0.001)
        window.leave(flying[-1], seconds=0.5)

        await asyncio.sleep(0.05)

        self.assertFalse(await window.enter(turn_with(0.01), urgent=False))
