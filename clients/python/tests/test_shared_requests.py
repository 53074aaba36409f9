"""Concurrent calls, which share requests, and equal watches, which share a stream."""

import asyncio
import itertools
import json
import secrets
import socket
import sys
import threading
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing, nullcontext, suppress
from unittest import mock

from proxy import Proxy
from support import PATIENCE, SEEDS, run_program, wait_until

import kvstore.aio
from kvstore._http import Connection
from kvstore._process import Process
from kvstore._session import BATCH, Session

TASKS = 100


class SharedRequestTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.key = f"shared/{secrets.token_hex(4)}"
        self.kv = await self.enterAsyncContext(kvstore.aio.Client(SEEDS, timeout=PATIENCE))

    async def connect(self, *change):
        self.proxy = self.enterContext(Proxy(*change))
        kv = await self.enterAsyncContext(kvstore.aio.Client(self.proxy.address, timeout=PATIENCE))
        await kv.scan_page(self.key)
        return kv

    async def connect_withholding(self, count):
        """The first batch withholds so many results until the returned event is set. No copy is sent."""
        self.enterContext(mock.patch("kvstore._exchange.SILENCE_SECONDS", PATIENCE))
        released, first = threading.Event(), iter([True])
        self.addCleanup(released.set)

        def withhold(path, lines):
            if path == "/v1/batch" and next(first, False):
                yield from lines[count:]
                released.wait(PATIENCE)
                lines = lines[:count]
            yield from lines

        return await self.connect(withhold), released

    async def wait_until_pending(self, tasks, count):
        while len(tasks) > count:
            _, tasks = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return tasks

    async def test_tasks_share_requests(self):
        kv = await self.connect()
        await asyncio.gather(*(kv.get(self.key) for _ in range(TASKS)))
        self.assertEqual([36, 64], sorted(self.proxy.call_counts())[-2:])

    async def test_threads_share_requests_and_count_once(self):
        proxy = self.enterContext(Proxy())
        with kvstore.Client(proxy.address, timeout=PATIENCE) as kv, ThreadPoolExecutor(16) as pool:
            sums = sorted(pool.map(kv.add, [self.key] * TASKS))
        self.assertEqual(list(range(1, TASKS + 1)), sums)
        self.assertGreater(max(proxy.call_counts()), 1)

    async def test_each_call_has_its_own_result_or_error(self):
        keys = [f"{self.key}/{number}" for number in range(TASKS)]
        await asyncio.gather(*(self.kv.put(key, key) for key in keys))
        failing = [self.kv.add(keys[0]), self.kv.get(""), self.kv.next_sequence(self.key, -1)]
        calls = [*map(self.kv.get, keys), self.kv.get(self.key), *failing]
        *values, absent, no_number, no_key, malformed = await asyncio.gather(*calls, return_exceptions=True)
        self.assertEqual([*values, absent], [*map(str.encode, keys), None])
        self.assertIsInstance(no_number, kvstore.WrongValueError)
        self.assertIsInstance(no_key, kvstore.InvalidRequestError)
        self.assertIsInstance(malformed, kvstore.InvalidRequestError)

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
        def lose_half(_, lines):
            yield from lines[::2]
            if len(lines) > 1:
                raise ConnectionError

        kv = await self.connect(lose_half)
        sums = await asyncio.gather(*(kv.add(self.key) for _ in range(TASKS)))
        self.assertEqual(sorted(sums), list(range(1, TASKS + 1)))

    async def test_a_retried_call_leaves_its_first_request_to_the_others(self):
        rounds, is_retried, may_end = iter(range(9)), threading.Event(), threading.Event()
        self.addCleanup(may_end.set)

        def reject_first(path, lines):
            number = next(rounds) if path == "/v1/batch" else None
            lines.sort(key=lambda line: json.loads(line).get("index", 0))
            if number == 0:
                yield b'{"index":0,"problem":{"kind":"unavailable","retry":"here"}}'
                is_retried.wait(PATIENCE)
                yield lines.pop(1)
                lines = lines[1:]
            elif number == 1:
                is_retried.set()
            if number in (0, 1):
                may_end.wait(PATIENCE)
            yield from lines

        self.enterContext(mock.patch("kvstore._exchange.SILENCE_SECONDS", PATIENCE))
        kv = await self.connect(reject_first)
        gets = [asyncio.create_task(kv.get(self.key)) for _ in range(3)]
        await gets[1]
        may_end.set()
        await asyncio.wait_for(asyncio.gather(*gets), PATIENCE / 2)
        self.assertEqual(0, kv._session.process().requests.count)

    def test_an_interrupted_caller_leaves_no_response_for_later_ones(self):
        send, interrupts = socket.socket.send, []

        def send_and_interrupt(*arguments):
            count = send(*arguments)
            if interrupts:
                raise interrupts.pop()
            return count

        def add_when_gathering():
            wait_until(lambda: process.gathering)
            return kv.add(self.key)

        with kvstore.Client(SEEDS, timeout=PATIENCE) as kv, ThreadPoolExecutor(2) as pool:
            kv.get(self.key)
            process = kv._session.process()
            for store in list(process._idle):
                process.drop_idle(store)
            self.enterContext(mock.patch("socket.socket.send", send_and_interrupt))
            self.enterContext(mock.patch("kvstore._exchange._CALLS_MAX", 2))
            with mock.patch.object(process.requests, "count", 100), mock.patch("kvstore._exchange._LINGER_SECONDS", 1):
                other = pool.submit(add_when_gathering)
                interrupts.append(KeyboardInterrupt())  # Under gevent, it reaches whichever greenlet runs.
                with mock.patch("kvstore._http.Connection.begin", autospec=True, side_effect=Connection.begin) as begin:
                    self.assertIsInstance(pool.submit(kv.get, self.key).exception(PATIENCE), KeyboardInterrupt)
                    self.assertEqual(-1, begin.call_args_list[0].args[0]._socket.fileno())
                process.requests.count = 0
                for exchange in list(process.gathering.values()):
                    exchange._gathered.set()
                self.assertEqual(1, other.result(PATIENCE))

    def test_an_interrupt_of_the_main_thread_at_any_line_leaves_nothing_that_others_wait_for(self):
        def interrupt(frame, event, _):
            nonlocal lines_left
            if event == "line" and "kvstore" in frame.f_globals["__name__"] and (lines_left := lines_left - 1) == 0:
                raise KeyboardInterrupt
            return interrupt

        with kvstore.Client(SEEDS, timeout=PATIENCE) as kv, warnings.catch_warnings():
            warnings.filterwarnings("ignore", "coroutine .* was never awaited")
            kv.get(self.key)
            process = kv._session.process()
            # An interrupt by a trace function, unlike a signal's, can also come between a block and its `__exit__`.
            process.lock = process.requests._lock = nullcontext()
            for line in itertools.count(1):
                lines_left = line
                sys.settrace(interrupt)
                try:
                    with suppress(KeyboardInterrupt):
                        kv.get(self.key)
                        break
                finally:
                    sys.settrace(None)
                wait_until(lambda: process.requests.count == 0)
                self.assertEqual({}, process.gathering, f"after line {line}")
            self.assertGreater(line, 100)

    async def test_a_write_is_in_doubt_if_its_request_is_sent_after_its_timeout(self):
        await self.kv.get(self.key)
        session, write = self.kv._session, b'{"op":"add","key":"%b"' % self.key.encode()
        short, long = (session.new_call(BATCH, write, once=True) for _ in range(2))

        def send_nothing_yet(_):
            short.deadline = 0

        with mock.patch.object(Connection, "_send", send_nothing_yet):
            expiring, staying = (asyncio.create_task(session.run(call)) for call in (short, long))
            with self.assertRaises(kvstore.InDoubtError):
                await expiring
        await staying

    def test_an_interrupted_watch_takes_no_batch_from_the_others(self):
        with kvstore.Client(SEEDS, timeout=PATIENCE) as kv:
            interrupted, other = kv.watch(self.key), kv.watch(self.key)
            while not next(interrupted).is_current:
                pass
            while not next(other).is_current:
                pass
            kv.put(self.key + "/first", "")
            with mock.patch("kvstore._watch.to_batch", side_effect=KeyboardInterrupt):
                self.assertRaises(KeyboardInterrupt, next, interrupted)
            kv.put(self.key + "/second", "")
            self.assertEqual(f"{self.key}/first".encode(), next(one for batch in other for one in batch.changes).key)

    async def test_closing_a_watch_ends_its_wait_on_a_shared_stream(self):
        closed, other = self.kv.watch(self.key), self.kv.watch(self.key)
        await asyncio.gather(anext(closed), anext(other))

        async def drain():
            return [batch async for batch in closed]

        draining = asyncio.create_task(drain())
        await asyncio.sleep(0.1)
        await closed.aclose()
        await asyncio.wait_for(draining, PATIENCE)
        await other.aclose()

    def test_a_thread_that_cannot_start_is_tried_again(self):
        start, failures = threading.Thread.start, [RuntimeError("can't start new thread")]

        def fail_once(thread):
            if thread.name == "kvstore-seed" and failures and threading.current_thread() is not threading.main_thread():
                raise failures.pop()
            start(thread)

        with mock.patch("threading.Thread.start", fail_once), kvstore.Client(SEEDS, timeout=PATIENCE) as kv:
            self.assertIsNone(kv.get(self.key))
        self.assertFalse(failures)

    async def test_pushback_lowers_the_limit_of_requests_and_success_raises_it(self):
        rejections = iter([True])
        limited = b'{"index":0,"problem":{"kind":"limited","retry":"here"}}'
        kv = await self.connect(lambda path, lines: [limited] if path == "/v1/batch" and next(rejections, 0) else lines)
        requests = kv._session.process().requests
        await kv.get(self.key)
        self.assertEqual(2.5, requests.limit)
        await asyncio.gather(*(kv.scan_page(self.key) for _ in range(TASKS)))
        self.assertGreater(requests.limit, 10)

    async def test_updates_of_one_key_take_turns_and_commit_once_each(self):
        async def increment(tx):
            tx.put(self.key, str(int(await tx.get(self.key) or 0) + 1))

        self.enterContext(mock.patch("kvstore._transaction._STALL_SECONDS", PATIENCE))
        kv = await self.connect()
        await asyncio.gather(*(kv.transact(increment) for _ in range(20)))
        self.assertEqual(b"20", await kv.get(self.key))
        # A run that has read before the last commit, and finds the turn free, has one conflict.
        self.assertLess(sum(path == "/v1/transact" for path, _ in self.proxy.requests), 30)

    async def test_late_result_delays_no_other(self):
        kv, released = await self.connect_withholding(1)
        [late] = await self.wait_until_pending({asyncio.create_task(kv.get(self.key)) for _ in range(TASKS)}, 1)
        released.set()
        self.assertIsNone(await late)

    async def test_a_cancelled_call_leaves_its_request_to_the_others(self):
        kv, released = await self.connect_withholding(3)
        pending = await self.wait_until_pending({asyncio.create_task(kv.add(self.key)) for _ in range(TASKS)}, 3)
        *cancelled, other = sorted(pending, key=lambda task: int(task.get_name().removeprefix("Task-")))
        for task in cancelled:
            task.cancel()
        await asyncio.wait(cancelled)
        released.set()
        self.assertIn(await other, range(1, TASKS + 1))
        self.assertEqual(await kv.get(self.key), b"%d" % TASKS)
        self.assertEqual(0, kv._session.process().requests.count)

    async def test_equal_watches_share_a_stream_and_a_slow_one_misses_nothing(self):
        async def values(batches, count):
            found = []
            while len(found) < count:
                found += [change.value for change in (await anext(batches)).changes if change.kind == "put"]
            return found

        await self.kv.put(self.key, "0")
        slow, *quick = watches = [await self.enterAsyncContext(aclosing(self.kv.watch(self.key))) for _ in range(20)]
        with mock.patch.object(Process, "connect", autospec=True, side_effect=Process.connect) as connect:
            self.assertEqual([[b"0"]] * 20, await asyncio.gather(*(values(one, 1) for one in watches)))
        self.assertLess(connect.call_count, 10)
        for number in range(1, 80):
            await self.kv.put(f"{self.key}/{number}", str(number))
            self.assertEqual([[b"%d" % number]] * 19, await asyncio.gather(*(values(one, 1) for one in quick)))
        self.assertEqual(list(range(1, 80)), sorted(map(int, await values(slow, 79))))

    async def test_equal_watches_that_reach_no_store_each_fail_at_their_own_timeout(self):
        await self.check_watches_fail_within(0.2, timeout=0.2)

    async def test_equal_watches_that_reach_no_store_each_fail_at_their_own_duration(self):
        with mock.patch("kvstore._watch.SILENCE_SECONDS", 0.2):
            await self.check_watches_fail_within(0.2, timeout=PATIENCE, duration=0.2)

    async def check_watches_fail_within(self, seconds, timeout, **options):
        """It judges the deadlines of their calls, which do not depend on the machine's speed."""
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        kv = await self.enterAsyncContext(kvstore.aio.Client(f"127.0.0.1:{refusing.getsockname()[1]}", timeout=timeout))
        run, deadlines = Session.run, []

        async def note_deadline(session, call):
            deadlines.append(call.deadline)
            return await run(session, call)

        async def fail():
            with self.assertRaises(kvstore.UnavailableError):
                await anext(kv.watch(self.key, **options))

        with mock.patch.object(Session, "run", note_deadline):
            watches = [asyncio.create_task(fail()) for _ in range(20)]
            while not (deadlines or watches[0].done()):
                await asyncio.sleep(0)
            watches += [asyncio.create_task(fail()) for _ in range(20)]
            await asyncio.sleep(0)
            all_began_by = time.monotonic()
            await asyncio.gather(*watches)
        self.assertEqual([], [deadline for deadline in deadlines if deadline > all_began_by + seconds])

    async def test_equal_watches_share_one_denial(self):
        denial = mock.AsyncMock(side_effect=kvstore.AccessDeniedError("the token file is missing"))
        with mock.patch.object(Session, "run", denial):
            errors = await asyncio.gather(*(anext(self.kv.watch(self.key)) for _ in range(3)), return_exceptions=True)
        self.assertEqual([kvstore.AccessDeniedError] * 3, [type(error) for error in errors])
        self.assertEqual(1, denial.call_count)

    def test_a_new_watch_raises_the_error_of_its_token_function(self):
        token = mock.Mock(side_effect=kvstore.UnavailableError("the vault is closed"))
        with kvstore.Client(SEEDS, timeout=PATIENCE, token=token) as kv:
            self.assertRaisesRegex(kvstore.UnavailableError, "vault", next, kv.watch(self.key))

    async def test_a_later_watch_sees_the_writes_before_its_start(self):
        async with aclosing(self.kv.watch(self.key)) as earlier, aclosing(self.kv.watch(self.key)) as later:
            await anext(earlier)
            await self.kv.put(self.key, "new")
            self.assertEqual(b"new", (await anext(later)).changes[-1].value)

    def test_fork_from_the_event_loop(self):
        run_program("forks_in_loop.py")
