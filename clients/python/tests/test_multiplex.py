"""Concurrent calls under asyncio, which share gRPC calls."""

import asyncio
import secrets
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import grpc
from support import PATIENCE, SEEDS, run_program

import kvstore.aio
from kvstore._proto import kv_pb2 as pb

TASKS = 100


class Proxy(grpc.GenericRpcHandler):
    """Passes calls on to the store, and the results of a Multiplex through a function; None = it lacks that call."""

    def __init__(self, channel, change):
        self.multiplexed = 0
        self._channel = channel
        self._change = change

    def service(self, details):
        headers = [one for one in details.invocation_metadata if one.key.startswith(("kv-", "idempotency"))]

        def multiplex(body, context):
            messages = self._channel.unary_stream(details.method)(body, metadata=headers)
            results = [one for message in messages for one in pb.MultiplexResponse.FromString(message).results]
            self.multiplexed += len(results)
            for result in self._change(results, context):
                yield pb.MultiplexResponse(results=[result]).SerializeToString()

        if details.method.endswith("/Multiplex"):
            return self._change and grpc.unary_stream_rpc_method_handler(multiplex)
        send = self._channel.unary_unary(details.method)
        return grpc.unary_unary_rpc_method_handler(lambda body, _: send(body, metadata=headers))


class MultiplexTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.key = f"multiplex/{secrets.token_hex(4)}"
        self.kv = await self.enterAsyncContext(kvstore.aio.Client(SEEDS, timeout=PATIENCE))

    async def connect(self, change):
        channel = self.enterContext(grpc.insecure_channel(SEEDS.split(",")[0], [("grpc.enable_http_proxy", 0)]))
        self.proxy = Proxy(channel, change)
        server = grpc.server(self.enterContext(ThreadPoolExecutor(16)), [self.proxy])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(0).wait())
        return await self.enterAsyncContext(kvstore.aio.Client(f"127.0.0.1:{port}", timeout=PATIENCE))

    async def connect_withholding(self, count):
        """The first stream withholds so many results. Also returns an event that is set when it ends."""
        ended = threading.Event()
        first = iter([True])

        def withhold(results, context):
            if next(first, False):
                context.add_callback(ended.set)
                yield from results[count:]
                ended.wait(PATIENCE)
            else:
                yield from results

        return await self.connect(withhold), ended

    async def assert_each_add_counts_once(self, kv):
        sums = await asyncio.gather(*(kv.add(self.key) for _ in range(TASKS)))
        self.assertEqual(sorted(sums), list(range(1, TASKS + 1)))

    async def test_each_call_has_its_own_result_or_error(self):
        keys = [f"{self.key}/{number}" for number in range(TASKS)]
        await asyncio.gather(*(self.kv.put(key, key) for key in keys))
        calls = [*map(self.kv.get, keys), self.kv.get(self.key), self.kv.add(keys[0]), self.kv.get("")]
        *values, absent, no_number, no_key = await asyncio.gather(*calls, return_exceptions=True)
        self.assertEqual([*values, absent], [*map(str.encode, keys), None])
        self.assertIsInstance(no_number, kvstore.WrongValueError)
        self.assertIsInstance(no_key, kvstore.InvalidRequestError)

    async def test_long_key_is_rejected_with_its_limit(self):
        for error in await asyncio.gather(
            self.kv.put("k" * 9000, ""), self.kv.delete("k" * 9000), self.kv.get("k" * 9000), return_exceptions=True
        ):
            self.assertIn("9000 bytes, the limit is 8192", str(error))

    async def test_large_values_arrive_whole(self):
        value = secrets.token_bytes(700_000)
        await self.kv.put(self.key, value)
        self.assertEqual(set(await asyncio.gather(*(self.kv.get(self.key) for _ in range(70)))), {value})

    async def test_writes_whose_results_are_lost_take_effect_once(self):
        def lose_half(results, context):
            yield from results[::2]
            context.abort(grpc.StatusCode.UNAVAILABLE, "the connection broke")

        await self.assert_each_add_counts_once(await self.connect(lose_half))
        self.assertGreater(self.proxy.multiplexed, 0)

    async def test_range_deletes_and_swaps_are_sent_alone(self):
        kv = await self.connect(lambda results, _: results)
        await asyncio.gather(*(kv.delete_range(self.key) for _ in range(TASKS)))
        await asyncio.gather(*(kv.get_and_put(self.key, "next") for _ in range(TASKS)))
        self.assertEqual(self.proxy.multiplexed, 0)

    async def test_store_without_the_call_serves_each_alone(self):
        await self.assert_each_add_counts_once(await self.connect(None))

    async def test_late_result_delays_no_other_and_can_be_cancelled(self):
        kv, ended = await self.connect_withholding(1)
        pending = {asyncio.create_task(kv.get(self.key)) for _ in range(TASKS)}
        while len(pending) > 1:
            done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            self.assertEqual({task.result() for task in done}, {None})
        pending.pop().cancel()
        self.assertTrue(await asyncio.to_thread(ended.wait, PATIENCE))

    async def test_cancelled_write_ends_its_stream_and_the_other_counts_once(self):
        kv, ended = await self.connect_withholding(2)
        # The proxy has no health check, so the client's patience would end the stream too.
        self.enterContext(mock.patch("kvstore._connection.Retries.attempt_seconds", return_value=10 * PATIENCE))
        pending = {asyncio.create_task(kv.add(self.key)) for _ in range(TASKS)}
        while len(pending) > 2:
            _, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
        cancelled, other = pending
        moves = self.enterContext(mock.patch.object(kv._connection.sites.cluster, "move_past"))
        cancelled.cancel()
        await asyncio.sleep(0)
        self.assertTrue(ended.wait(PATIENCE))  # Without a further turn of the event loop.
        self.assertIn(await other, range(1, TASKS + 1))
        moves.assert_not_called()
        self.assertEqual(await kv.get(self.key), b"%d" % TASKS)

    async def test_calls_beyond_the_limit_of_streams_are_sent_alone(self):
        self.enterContext(mock.patch("kvstore._multiplex._STREAMS_MAX", 0))
        await self.assert_each_add_counts_once(await self.connect(lambda results, _: results))
        self.assertEqual(self.proxy.multiplexed, 0)

    def test_fork_from_the_event_loop(self):
        run_program("forks_in_loop.py")
