"""Calls over narrow, distant and forgotten connections."""

import os
import socket
import threading
import time
import unittest
from contextlib import suppress
from unittest import mock

from proxy import Proxy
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


class LineTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(Store())
        cls.store.wait_for("/readyz")

    def line(self, pause):
        line = Line(self.store.client, pause)
        self.addCleanup(line.close)
        return line

    def test_call_outlasts_a_balancer_that_gives_its_first_copies_to_a_frozen_store(self):
        def hang(_, lines):
            if len(proxy.requests) <= 6:
                ended.wait()
            return lines

        ended = threading.Event()
        self.addCleanup(ended.set)
        proxy = self.enterContext(Proxy(hang, self.store.client))
        kv = self.enterContext(kvstore.Client(proxy.address, timeout=PATIENCE / 4))
        self.assertEqual(kv.add("balanced"), 1)

    def test_forgotten_connection_is_replaced(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE))
        kv.add("forgotten")
        line.known.clear()
        self.assertEqual(kv.add("forgotten"), 2)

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
        kv.add("unresolved")
        ended = threading.Event()
        self.addCleanup(ended.set)
        with mock.patch("socket.getaddrinfo", side_effect=lambda *_, **__: ended.wait() and []) as lookup:
            kv._session.sites.want_survey(0)
            wait_until(lambda: lookup.called)
            self.assertEqual(kv.add("unresolved"), 2)

    def test_near_seed_is_preferred(self):
        kv = self.enterContext(kvstore.Client([self.line(0.2).address, self.store.client], timeout=PATIENCE))
        kv.get("near")
        cluster = kv._session.sites.cluster
        wait_until(lambda: len(cluster.stores) == 2)
        cluster.current = cluster.stores[0]
        wait_until(lambda: kv.get("near") or cluster.current.seed == self.store.client)

    def test_slow_transfer_is_not_repeated(self):
        line = self.line(0)
        kv = self.enterContext(kvstore.Client(line.address, timeout=PATIENCE))
        value = os.urandom(1_000_000)
        kv.put("slow", value)
        line.pause = 0.06
        self.assertEqual(kv.get("slow"), value)
        self.assertLess(line.carried, 2.2 * len(value) * 4 / 3)  # In base64.
