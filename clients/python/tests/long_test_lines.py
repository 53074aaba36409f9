"""Calls over narrow, distant and forgotten connections."""

import asyncio
import itertools
import os
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest import mock

import grpc
from store import Store
from support import PATIENCE, address_of, wait_until

import kvstore


class Line:
    """A proxy that pauses before each piece that it passes on."""

    def __init__(self, target, pause):
        self.pause = pause
        self.carried = 0
        self.known = set()
        self.silent_count = 0  # So many of the next connections carry nothing, as if their store were frozen.
        self._target = ("127.0.0.1", int(target.rpartition(":")[2]))
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = address_of(self._listener)
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.close()

    def _accept(self):
        with suppress(OSError):
            while True:
                ends = self._listener.accept()[0], socket.create_connection(self._target)
                self.silent_count -= 1
                if self.silent_count < 0:
                    self.known.update(ends)
                for pair in ends, ends[::-1]:
                    threading.Thread(target=self._carry, args=pair, daemon=True).start()

    def _carry(self, source, target):
        with source, suppress(OSError):
            while piece := source.recv(16_384):
                time.sleep(self.pause)
                if source in self.known:
                    self.carried += len(piece)
                    target.sendall(piece)


class Rotation(grpc.GenericRpcHandler):
    """A load balancer that serves a dead store and two live ones in turn. The first two gets reach the dead."""

    def __init__(self, channel):
        self.gets = 0
        self.ended = threading.Event()
        self._channel = channel
        self._turn = 0

    def service(self, details):
        is_get = details.method.endswith("/Get")
        self.gets += is_get
        self._turn = 0 if is_get and self.gets <= 2 else self._turn + 1
        if is_get and self._turn % 3 == 0:
            return grpc.unary_unary_rpc_method_handler(lambda *_: self.ended.wait() and b"")
        return grpc.unary_unary_rpc_method_handler(lambda body, _: self._channel.unary_unary(details.method)(body))


class LineTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(Store())
        cls.store.wait_for("/readyz")

    def line(self, pause):
        line = Line(self.store.client, pause)
        self.addCleanup(line.close)
        return line

    def test_lone_call_does_not_keep_step_with_a_balancer(self):
        rotation = Rotation(self.enterContext(grpc.insecure_channel(self.store.client)))
        server = grpc.server(self.enterContext(ThreadPoolExecutor(64)), [rotation])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(lambda: server.stop(0).wait())
        self.addCleanup(rotation.ended.set)

        async def get():
            async with kvstore.aio.Client(f"127.0.0.1:{port}", timeout=PATIENCE) as kv:
                return await kv.get("absent")

        # The chance is replaced, so that the test cannot have bad luck.
        with mock.patch("random.getrandbits", side_effect=itertools.cycle([0, 1])):
            self.assertIsNone(asyncio.run(get()))
        self.assertLess(rotation.gets, 12)

    def test_forgotten_connection_is_replaced(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE))
        kv.add("forgotten")
        line.known.clear()
        self.assertEqual(kv.add("forgotten"), 2)

    def test_silent_connection_of_the_watches_is_replaced_while_calls_are_served(self):
        line = self.line(0)
        self.enterContext(mock.patch("kvstore._seed._PINGS", []))
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE / 4))
        kv.put("silent/1", "1")
        # Its store counts as heard, as if calls continued.
        self.enterContext(mock.patch("kvstore._seed.Seed.reconnect_if_silent"))
        next(kv.watch("silent/"))
        line.known.clear()
        self.assertEqual([change.key for change in next(kv.watch("silent/")).changes][-1:], [b"silent/1"])

    def test_call_outlasts_new_connections_to_a_frozen_store(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE / 4))
        kv.add("redialed")
        line.known.clear()
        line.silent_count = 30
        self.assertEqual(kv.add("redialed"), 2)

    def test_watch_outlasts_new_connections_to_a_frozen_store(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE / 4))
        kv.put("rewatched/1", "1")
        line.silent_count = 30
        self.assertEqual([change.key for change in next(kv.watch("rewatched/")).changes][-1:], [b"rewatched/1"])

    def test_first_call_outlasts_new_connections_to_a_frozen_store(self):
        line = self.line(0)
        line.silent_count = 30
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE / 4))
        self.assertIsNone(kv.get("absent"))
        self.assertTrue(kv._connection.current._watches.needs_race)

    def test_running_watch_outlasts_new_connections_to_a_frozen_store(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address))
        batches = kv.watch("resumed/", duration=PATIENCE / 4)
        next(batch for batch in batches if batch.is_current)
        line.known.clear()
        line.silent_count = 30
        self.enterContext(kvstore.Client(self.store.client, timeout=PATIENCE)).put("resumed/1", "1")
        self.assertEqual(next(change.key for batch in batches for change in batch.changes), b"resumed/1")

    def test_hanging_name_lookup_fails_no_call(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE))
        value = os.urandom(1_000_000)
        ended = threading.Event()
        self.addCleanup(ended.set)
        with mock.patch("kvstore._watchdog.addresses_of", side_effect=lambda _: ended.wait()) as lookup:
            kv.put("unresolved", value)
            line.known.clear()
            line.pause = 0.06
            self.assertEqual(kv.get("unresolved"), value)
        lookup.assert_called()
        self.assertLess(line.carried, 2.2 * len(value))

    def test_near_seed_is_preferred(self):
        kv = self.enterContext(kvstore.Client([self.line(0.2).address, self.store.client], timeout=PATIENCE))
        kv._connection.current = kv._connection.seeds[0]
        kv.get("near")
        wait_until(lambda: kv._connection.current.address == self.store.client)

    def test_slow_transfer_is_not_repeated(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE))
        value = os.urandom(1_000_000)
        kv.put("slow", value)
        line.pause = 0.06
        self.assertEqual(kv.get("slow"), value)
        self.assertLess(line.carried, 2.2 * len(value))
