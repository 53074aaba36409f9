"""A lone task under asyncio keeps gRPC's thread between its calls."""

import asyncio
import threading
import unittest
from unittest import mock

from support import PATIENCE, SEEDS

import kvstore.aio


class LingerTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        # A wait that nothing ends would outlast the test.
        self.enterContext(mock.patch("kvstore._linger._SECONDS", 2 * PATIENCE))
        self.kv = await self.enterAsyncContext(kvstore.aio.Client(SEEDS.split(",")[0], timeout=PATIENCE))
        await self.kv.get("linger")
        self.addCleanup(lambda: self.kv._connection.current._watchdog.linger.end())

    async def test_calls_in_a_row_share_a_thread(self):
        with mock.patch.object(threading.Thread, "start", autospec=True, side_effect=threading.Thread.start) as start:
            for number in range(100):
                await self.kv.put("linger/row", str(number))
        # A call that ends before it is awaited has no callback to wait in.
        self.assertLess(len([call for call in start.call_args_list if not call.args[0].name.startswith("kvstore")]), 50)

    async def test_other_calls_do_not_wait_for_that_thread(self):
        async def add(count):
            for _ in range(count):
                await self.kv.add("linger/sum")

        await self.kv.delete("linger/sum")
        await asyncio.wait_for(asyncio.gather(*map(add, range(20))), PATIENCE)
        self.assertEqual(await self.kv.add("linger/sum"), 191)
