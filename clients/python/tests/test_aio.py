"""The asyncio client, and fair locks."""

import asyncio
import inspect
import threading
import unittest

from proxy import Proxy
from support import PATIENCE, SEEDS

import kvstore.aio


class AioTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.kv = await self.enterAsyncContext(kvstore.aio.Client(SEEDS, timeout=PATIENCE))

    async def wait_for_keys(self, prefix, count):
        async with asyncio.timeout(PATIENCE):
            while len(keys := [row.key async for row in self.kv.scan(prefix)]) != count:
                await asyncio.sleep(0.01)
        return keys

    async def take_turn(self, name):
        async with self.kv.lock(name, ttl=600, fair=True) as lock:
            return lock.token

    def test_both_clients_have_the_same_methods(self):
        def methods(client):
            return {
                name: [(each.name, each.kind, each.default) for each in inspect.signature(method).parameters.values()]
                for name, method in vars(client).items()
                if not name.startswith("_")
            }

        self.assertEqual(methods(kvstore.aio.Client), methods(kvstore.Client))

    async def test_concurrent_transactions_reach_a_watch(self):
        async def increment(tx):
            await tx.require(lock)
            tx.put("aio/sum", str(int(await tx.get("aio/sum")) + 1))

        batches = self.kv.watch("aio/sum", duration=PATIENCE)
        await anext(batches)
        await self.kv.transact(lambda tx: tx.put("aio/sum", "0"))
        async with self.kv.lock("aio/lock", ttl=600) as lock:
            await asyncio.gather(*(self.kv.transact(lambda tx: increment(tx)) for _ in range(4)))
        await anext(change async for batch in batches for change in batch.changes if change.value == b"4")

    async def test_fair_waiters_queue_behind_a_foreign_ticket_and_skip_a_cancelled_one(self):
        foreign = "aio/fair#waiting/00000000000000ff-00000000"
        await self.kv.put(foreign, "another client")
        waiters = []
        for count in range(2, 6):
            waiters.append(asyncio.create_task(self.take_turn("aio/fair")))
            tickets = await self.wait_for_keys("aio/fair#", count)
        self.assertRegex(tickets[-1], rb"#waiting/0000000000000103-[0-9a-f]{8}$")
        waiters.pop(1).cancel()
        await self.wait_for_keys("aio/fair#", 4)
        await self.kv.delete(foreign)
        tokens = await asyncio.gather(*waiters)
        self.assertEqual(tokens, sorted(tokens))
        await self.wait_for_keys("aio/fair", 0)

    async def test_name_that_is_too_long_for_tickets_waits_unfairly(self):
        for length in (8170, 8192):
            await asyncio.gather(self.take_turn("a" * length), self.take_turn("a" * length))

    async def test_lock_that_is_granted_after_a_cancellation_is_released(self):
        def hold(path, lines):
            if path == "/v1/acquire" and not is_granted.is_set():
                is_granted.set()
                is_cancelled.wait(PATIENCE)
            return lines

        is_granted, is_cancelled = threading.Event(), threading.Event()
        with Proxy(hold) as proxy:
            async with kvstore.aio.Client(proxy.address, timeout=PATIENCE) as slow:
                task = asyncio.create_task(slow.lock("aio/late", ttl=600).__aenter__())
                await asyncio.to_thread(is_granted.wait, PATIENCE)
                task.cancel()
                await asyncio.wait([task])
                is_cancelled.set()
                await self.wait_for_keys("aio/late", 0)

    async def test_watch_goes_on_after_a_wait_for_it_has_timed_out(self):
        batches = self.kv.watch("aio/slow", from_now=True)
        await anext(batches)
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(0.01):
                await anext(change async for batch in batches for change in batch.changes)
        await self.kv.put("aio/slow", "1")
        self.assertEqual(await anext(change.value async for batch in batches for change in batch.changes), b"1")

    async def test_work_that_is_not_awaited_commits_nothing(self):
        async with self.kv.lock("aio/forgot/lock", ttl=600) as lock:
            pass

        async def forgets_to_await(tx):
            tx.require(lock).close()
            tx.put("aio/forgot", "1")

        with self.assertRaises(kvstore.LockLostError):
            await self.kv.transact(forgets_to_await)
        with self.assertRaises(TypeError):
            await self.kv.transact(lambda tx: [forgets_to_await(tx)])
        self.assertIsNone(await self.kv.get("aio/forgot"))

    async def test_lock_is_released_after_its_client_was_closed(self):
        other = kvstore.aio.Client(SEEDS, timeout=PATIENCE)
        async with other.lock("aio/closed", ttl=600):
            await other.close()
        self.assertIsNone(await self.kv.get("aio/closed"))

    async def test_wait_for_a_lock_ends_when_its_client_is_closed(self):
        await self.kv.put("aio/ended", "another client")
        other = kvstore.aio.Client(SEEDS, timeout=PATIENCE)
        waiter = asyncio.create_task(other.lock("aio/ended", fair=True).__aenter__())
        await self.wait_for_keys("aio/ended#", 1)
        await other.close()
        with self.assertRaisesRegex(kvstore.KvError, "closed") as caught:
            await waiter
        self.assertNotIsInstance(caught.exception, kvstore.LockTimeoutError)

    async def test_waiter_whose_ticket_has_expired_gets_its_place_back(self):
        await self.kv.put("aio/back", "another client")
        waiter = asyncio.create_task(self.kv.lock("aio/back", ttl=2, fair=True).__aenter__())
        tickets = await self.wait_for_keys("aio/back#", 1)
        await self.kv.delete(tickets[0])
        self.assertEqual(await self.wait_for_keys("aio/back#", 1), tickets)
        waiter.cancel()
        await asyncio.wait([waiter])
