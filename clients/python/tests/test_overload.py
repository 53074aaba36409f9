"""Callers that do not wait for each other."""

import asyncio
import time
import unittest
from unittest import mock

from support import PATIENCE, SEEDS

import kvstore.aio
from kvstore._waiting import Gate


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

    async def test_the_newest_caller_goes_first_while_the_oldest_is_short_of_time(self):
        for seconds_passed, expected in (0, 0), (600, 1):
            gate, now = Gate(1), time.monotonic()
            await gate.enter(now)
            waiting = [asyncio.create_task(gate.enter(now + seconds)) for seconds in (1000, 2000)]
            await asyncio.sleep(0)
            with mock.patch("kvstore._waiting.time", monotonic=lambda later=now + seconds_passed: later):
                gate.leave()
            done, [other] = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
            self.assertEqual({waiting[expected]}, done)
            other.cancel()

    async def test_calls_wait_for_a_connection_without_doubt_and_a_release_does_not(self):
        async with kvstore.aio.Client(SEEDS, timeout=PATIENCE) as kv, kv.lock("overload/lock", ttl=600):
            requests = kv._session.process().requests
            while await requests.enter(time.monotonic()):
                pass
            kv._session.timeout = 0.05
            with self.assertRaisesRegex(kvstore.UnavailableError, "overloaded"):
                await kv.put("overload/held", "")
            kv._session.timeout = PATIENCE
        async with kvstore.aio.Client(SEEDS, timeout=PATIENCE) as kv:
            self.assertEqual([None, None], await kv.multi_get(["overload/lock", "overload/held"]))
