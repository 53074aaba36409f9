"""A transaction commits all of its function or nothing, whatever the function returns or leaves running."""

import asyncio
import contextvars
import socket
import sys
import threading
import unittest
import uuid
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock

from proxy import Proxy
from support import PATIENCE, SEEDS

import kvstore
from kvstore import tuples


class Functions(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.kv = self.enterContext(kvstore.Client(SEEDS, timeout=PATIENCE))
        self.aio = await self.enterAsyncContext(kvstore.aio.Client(SEEDS, timeout=PATIENCE))
        self.prefix = f"functions/{uuid.uuid4()}/"
        self.may_go_on = threading.Event()
        self.addCleanup(self.may_go_on.set)

    def written(self):
        return len(list(self.kv.scan(self.prefix)))

    def move(self, tx):
        tx.put(self.prefix + "from", "")
        self.may_go_on.wait()
        with suppress(kvstore.InvalidRequestError):
            tx.put(self.prefix + "to", "")

    async def move_async(self, tx):
        tx.put(self.prefix + "from", "")
        await asyncio.to_thread(self.may_go_on.wait)
        with suppress(kvstore.InvalidRequestError):
            tx.put(self.prefix + "to", "")

    def test_a_thread_or_future_that_is_left_writes_nothing(self):
        started = threading.Event()

        def with_thread(tx):
            threading.Thread(target=lambda: (started.set(), self.move(tx))).start()
            started.wait()

        with ThreadPoolExecutor() as pool:
            for function in (with_thread, lambda tx: {"parts": [pool.submit(self.move, tx)]}):
                with self.assertRaises((kvstore.InvalidRequestError, TypeError)):
                    self.kv.transact(function)
            self.may_go_on.set()
        self.assertEqual(0, self.written())

    def test_work_that_has_the_transaction_indirectly_writes_nothing(self):
        test = self

        class Repository:
            def __init__(self, tx):
                self.tx = tx

            def move(self):
                test.may_go_on.wait()
                with suppress(kvstore.InvalidRequestError):
                    test.move(self.tx)

        def later(tx):
            timer = threading.Timer(PATIENCE, tx.put, [self.prefix + "to", ""])
            self.addCleanup(timer.cancel)
            timer.start()

        with ThreadPoolExecutor(1) as pool:
            pool.submit(int).result()
            shapes = {
                "map": lambda tx: map(lambda key: tx.put(key, ""), [self.prefix + "to"]),  # noqa: C417
                "deque": lambda tx: deque([self.move_async(tx)]),
                "generator": lambda tx: (one.move() for one in [Repository(tx)]),
                "pool": lambda tx: pool.submit(Repository(tx).move),
                "thread": lambda tx: threading.Thread(target=Repository(tx).move).start(),
                "timer": later,
            }
            for name, shape in shapes.items():
                with self.subTest(name), self.assertRaises((kvstore.InvalidRequestError, TypeError)):
                    self.kv.transact(lambda tx, shape=shape: tx.put(self.prefix + "first", "") or shape(tx))
            self.may_go_on.set()
        self.assertEqual(0, self.written())

    async def test_a_wrapped_task_writes_nothing(self):
        loop = asyncio.get_running_loop()
        shapes = {
            "wait_for": lambda tx: loop.create_task(asyncio.wait_for(self.move_async(tx), PATIENCE)),
            "to_thread": lambda tx: loop.create_task(asyncio.to_thread(self.move, tx)),
        }
        left = []
        for name, shape in shapes.items():
            with self.subTest(name), self.assertRaisesRegex(kvstore.InvalidRequestError, "a task still"):
                await self.aio.transact(
                    lambda tx, shape=shape: tx.put(self.prefix + "first", "") or left.append(shape(tx))
                )
        self.may_go_on.set()
        await asyncio.gather(*left, return_exceptions=True)
        self.assertEqual(0, self.written())

    async def test_a_task_that_has_it_in_an_object_or_a_keyword_writes_nothing(self):
        class Repository:
            def __init__(self, tx):
                self.tx = tx

            async def credit(self):
                await asyncio.sleep(3600)

        async def with_keywords(**keywords):
            await asyncio.sleep(3600)

        left = []
        for work in (lambda tx: Repository(tx).credit(), lambda tx: with_keywords(tx=tx)):
            with self.assertRaisesRegex(kvstore.InvalidRequestError, "a task still"):
                await self.aio.transact(
                    lambda tx, work=work: tx.put(self.prefix, "") or left.append(asyncio.create_task(work(tx)))
                )
        self.assertEqual(0, self.written())

    def test_a_read_in_flight_writes_nothing(self):
        def hold(_, lines):
            has_read.set()
            self.may_go_on.wait()
            return lines

        def function(tx):
            tx.put(self.prefix, "")
            pool.submit(tx.get, "key")
            has_read.wait()

        has_read = threading.Event()
        with Proxy(hold) as proxy, kvstore.Client(proxy.address, timeout=PATIENCE) as kv, ThreadPoolExecutor(1) as pool:
            self.assertRaisesRegex(kvstore.InvalidRequestError, "a thread still", kv.transact, function)
            self.may_go_on.set()
        self.assertEqual(0, self.written())

    async def test_a_task_writes_nothing_however_it_was_started(self):
        loop = asyncio.get_running_loop()
        starters = {
            "constructor": asyncio.Task,
            "saved method": loop.create_task,
            "empty context": lambda work: contextvars.Context().run(asyncio.create_task, work),
            "thread-safe": lambda work: contextvars.Context().run(asyncio.run_coroutine_threadsafe, work, loop),
        }
        left = []

        async def later(*arguments):
            await asyncio.sleep(3600)

        for name, start in starters.items():

            async def function(tx, start=start):
                tx.put(self.prefix, "")
                left.append(start(later(tx)))
                await tx.get(self.prefix + "other")

            with self.subTest(name), self.assertRaisesRegex(kvstore.InvalidRequestError, "a task still"):
                await self.aio.transact(function)
        self.assertEqual(0, self.written())

    async def test_a_commit_does_no_work_for_unrelated_tasks(self):
        async def count_calls():
            calls = []
            sys.setprofile(lambda *_: calls.append(None))
            try:
                await self.aio.transact(lambda tx: None)
            finally:
                sys.setprofile(None)
            return len(calls)

        asyncio.get_running_loop().set_debug(False)
        alone = await count_calls()
        idle = [asyncio.create_task(asyncio.sleep(3600)) for _ in range(5000)]
        await asyncio.sleep(0)
        self.assertLess(await count_calls() - alone, len(idle))

    async def test_finished_tasks_can_be_returned(self):
        async def read(tx):
            tx.put(self.prefix + "key", "value")
            tasks = [asyncio.create_task(tx.get(self.prefix + "key"))]
            await asyncio.gather(*tasks)
            return tasks

        self.assertEqual([b"value"], [task.result() for task in await self.aio.transact(read)])
        self.assertEqual(1, self.written())

    def test_an_older_call_of_an_object_that_a_helper_reaches_commits(self):
        class Service:
            def beat(service):
                self.may_go_on.wait()

            def step(service, tx):
                service.tx = tx
                tx.put(self.prefix + "key", "")

        service = Service()

        def helper(tx):
            service.step(tx)

        with ThreadPoolExecutor(1) as pool:
            pool.submit(service.beat)
            try:
                self.kv.transact(lambda tx: helper(tx))
            finally:
                self.may_go_on.set()
        self.assertEqual(1, self.written())

    async def test_a_worker_that_keeps_its_transaction_commits(self):
        test = self

        class Worker:
            def step(self, tx):
                self.tx = tx
                tx.put(f"{test.prefix}{uuid.uuid4()}", "")
                return map(str, [1])

            def run(self):
                return list(test.kv.transact(self.step))

            async def run_async(self):
                return list(await test.aio.transact(self.step))

        worker = Worker()
        self.assertEqual(["1"], await asyncio.to_thread(worker.run))
        self.assertEqual([["1"]], await asyncio.gather(asyncio.wait_for(worker.run_async(), PATIENCE)))
        with ThreadPoolExecutor(1) as pool:
            calls = [pool.submit(worker.run) for _ in range(5)]
        self.assertEqual([["1"]] * 5, [call.result() for call in calls])
        self.assertEqual(7, self.written())

    def test_a_token_in_another_encoding_is_rejected(self):
        for encoding in ("utf-16", "utf-16-be", "utf-32"):
            with self.subTest(encoding), self.assertRaisesRegex(kvstore.InvalidRequestError, "UTF-8"):
                kvstore.Client(SEEDS, token="secret".encode(encoding).decode).get("key")

    def test_work_that_was_waited_for_commits(self):
        self.may_go_on.set()
        kept = []
        with ThreadPoolExecutor() as pool:
            self.kv.transact(lambda tx: (kept.append(tx), pool.submit(self.move, tx).result()))
        self.assertEqual(2, self.written())

    async def test_a_task_that_is_left_writes_nothing(self):
        tasks = []

        class Holder:
            def __init__(holder, tx):
                holder.tx = tx

            async def run(holder):
                holder.tx.put(self.prefix + "from", "")
                await asyncio.to_thread(self.may_go_on.wait)

        async def unstarted(tx):
            tx.put(self.prefix + "first", "")
            tasks.append(asyncio.create_task(self.move_async(tx)))

        async def suspended(tx):
            tasks.append(asyncio.create_task(self.move_async(tx)))
            await asyncio.sleep(0)

        async def indirect(tx):
            tasks.append(asyncio.create_task(Holder(tx).run()))
            await asyncio.sleep(0)

        for function in (unstarted, suspended, indirect):
            with self.subTest(function.__name__), self.assertRaisesRegex(kvstore.InvalidRequestError, "a task still"):
                await self.aio.transact(function)
        self.may_go_on.set()
        await asyncio.gather(*tasks, return_exceptions=True)
        self.assertEqual(0, self.written())

    async def test_a_read_that_was_not_awaited_writes_nothing(self):
        async def forgetful(tx):
            if tx.get(self.prefix + "absent"):
                tx.put(self.prefix + "found", "")

        with self.assertRaisesRegex(TypeError, "did not await"):
            await self.aio.transact(forgetful)
        self.assertEqual(0, self.written())

    async def test_tasks_that_were_awaited_or_cancelled_commit(self):
        self.may_go_on.set()
        kept = None

        async def gathering(tx):
            nonlocal kept
            kept = tx
            spare = asyncio.create_task(tx.get(self.prefix + "spare"))
            await asyncio.gather(self.move_async(tx), tx.get(self.prefix + "absent"))
            spare.cancel()

        await asyncio.create_task(self.aio.transact(gathering))
        self.assertEqual(2, self.written())

    def test_the_largest_integer_of_foundationdb_is_read(self):
        self.assertEqual((2**64 - 1, 0), tuples.unpack(b"\x1d\x08" + b"\xff" * 8 + b"\x14"))
        self.assertRaises(ValueError, tuples.unpack, b"\x1d\x09" + b"\xff" * 9)

    def test_a_seed_name_stands_for_all_its_addresses(self):
        """The name's first address hangs. Only its other address forwards to the store."""
        host, port = SEEDS.split(",")[0].rsplit(":", 1)
        with socket.create_server(("127.0.0.1", 0)) as hanging:
            own_port = hanging.getsockname()[1]
            serving = self.enterContext(socket.create_server(("127.0.0.2", own_port)))
            threading.Thread(target=forward, args=(serving, (host, int(port))), daemon=True).start()
            found = [(socket.AF_INET, 0, 0, "", (f"127.0.0.{number}", own_port)) for number in (1, 2)]
            with (
                mock.patch("socket.getaddrinfo", return_value=found),
                kvstore.Client(f"localhost:{own_port}", timeout=PATIENCE) as kv,
            ):
                self.assertIsNone(kv.get(self.prefix))


def forward(listener, target):
    def copy(source, destination):
        with source, suppress(OSError):
            while data := source.recv(65536):
                destination.sendall(data)

    with suppress(OSError):
        while True:
            caller, store = listener.accept()[0], socket.socket()
            store.connect(target)
            for ends in (store, caller), (caller, store):
                threading.Thread(target=copy, args=ends, daemon=True).start()
