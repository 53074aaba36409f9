"""Watches, lock waits and renewals through denials and outages."""

import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from store import Store
from support import PATIENCE, read_until, wait_until

import kvstore


class FaultTestCase(unittest.TestCase):
    def setUp(self):
        self.pool = self.enterContext(ThreadPoolExecutor(4))

    def connect(self, store, timeout=PATIENCE, **options):
        return self.enterContext(kvstore.Client(store.client, timeout=timeout, **options))

    def wait_for_log(self, logs, text):
        wait_until(lambda: any(text in line for line in logs.output))

    def start_waiter(self, kv, name):
        def wait():
            with kv.lock(name, ttl=600, fair=True):
                pass

        waiter = self.pool.submit(wait)
        wait_until(lambda: list(kv.scan(f"{name}#waiting/")))
        return waiter

    def start_watcher(self, kv, key):
        batches = kv.watch(key)
        next(batches)
        return self.pool.submit(read_until, batches, b"after")

    @contextmanager
    def surviving(self, kv, name):
        """A watch, a held lock and a waiter for it all work after the block."""
        watcher = self.start_watcher(kv, f"{name}/key")
        with kv.lock(name, ttl=600):
            waiter = self.start_waiter(kv, name)
            yield
            kv.put(f"{name}/key", "after")
        watcher.result(PATIENCE)
        waiter.result(PATIENCE)


class AccessTests(FaultTestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(Store())
        cls.store.wait_for("/readyz")
        admin = cls.store.directory / "admin.token"
        admin.write_text(cls.store.kvctl("user add ann --role admin"))
        cls.store.admin_options = ["--token-file", admin]
        cls.store.kvctl("role grant app write --prefix app/")
        cls.token = cls.store.directory / "app.token"
        cls.token.write_text(cls.store.kvctl("user add app --role app"))
        cls.store.kvctl("access mode on")

    def setUp(self):
        super().setUp()
        self.kv = self.connect(self.store, token=self.token.read_text)

    def test_rotation_while_the_token_file_is_missing(self):
        impatient = self.connect(self.store, timeout=2, token=self.token.read_text)
        impatient.get("app/rotation")
        with self.assertLogs("kvstore"), self.surviving(self.kv, "app/rotation"):
            token = self.store.kvctl("user token app")
            self.token.unlink()
            self.store.kvctl("user revoke app --old-tokens")
            write = self.pool.submit(self.kv.add, "app/count")
            self.assertRaisesRegex(kvstore.AccessDeniedError, "app.token", impatient.get, "app/rotation")
            self.token.write_text(token)
        self.assertEqual(write.result(PATIENCE), 1)

    def test_withdrawn_right_fails_a_watch_and_a_waiter(self):
        self.store.kvctl("role grant app write --prefix lent/")
        watcher = self.start_watcher(self.kv, "lent/key")
        self.kv.put("lent/lock", "another holder")
        waiter = self.start_waiter(self.kv, "lent/lock")
        self.store.kvctl("role revoke app write --prefix lent/")
        self.assertRaises(kvstore.AccessDeniedError, watcher.result, PATIENCE)
        self.assertRaises(kvstore.AccessDeniedError, waiter.result, PATIENCE)

    def test_denied_renewal_resumes_or_names_the_cause(self):
        tokens = [self.token.read_text()]
        kv = self.connect(self.store, token=lambda: tokens[-1])
        with self.assertLogs("kvstore") as logs, kv.lock("app/long", ttl=12):
            with self.assertRaisesRegex(kvstore.LockLostError, "AccessDenied"), kv.lock("app/short", ttl=4):
                tokens.append("wrong")
                self.wait_for_log(logs, "b'app/short' is lost")
            self.wait_for_log(logs, "b'app/long' failed")
            tokens.pop()
            self.wait_for_log(logs, "b'app/long' has resumed")


class OutageTests(FaultTestCase):
    def test_restarted_and_replaced_store(self):
        store = self.enterContext(Store())
        kv = self.connect(store)
        with self.assertLogs("kvstore") as logs, self.surviving(kv, "restart"):
            cursor = next(kv.watch("restart/key")).cursor
            store.kill()
            impatient = self.connect(store, timeout=0.1)
            resumed = self.pool.submit(read_until, impatient.watch("restart/key", cursor=cursor), b"after")
            self.assertRaises(kvstore.UnavailableError, next, impatient.watch("restart/key"))
            self.wait_for_log(logs, "no store serves the watch")
            store.start()
        resumed.result(PATIENCE)

        running = self.connect(store, timeout=2)
        running.get("restart/key")
        store.kill()
        store.start(data="other")
        self.connect(store).put("replaced", "new")
        with self.assertRaises(kvstore.KvError):
            running.put("replaced", "old")
        self.assertEqual(self.connect(store).get("replaced"), b"new")

    def test_lost_quorum_and_frozen_store(self):
        stores = [self.enterContext(Store("cluster.founding=wait")) for _ in range(3)]
        for store in stores:
            store.wait_for("/healthz")
        stores[0].kvctl("cluster init --founders " + ",".join(store.peer for store in stores))

        with self.surviving(self.connect(stores[0]), "quorum"):
            for store in stores[1:]:
                store.freeze()
            self.assertRaises(kvstore.KvError, self.connect(stores[0], timeout=2).put, "minority", "1")
            for store in stores[1:]:
                store.resume()

        kv = self.enterContext(kvstore.Client([store.client for store in stores], timeout=PATIENCE))
        with self.surviving(kv, "frozen"):
            [used] = [store for store in stores if store.client == kv._session.sites.cluster.current.seed]
            used.freeze()
