"""Seeds at the wrong port of a store."""

import unittest

from store import Store
from support import wait_until

import kvstore


class WrongPortTests(unittest.TestCase):
    def test_error_names_the_client_port(self):
        store = self.enterContext(Store())
        store.wait_for("/readyz")
        client_port = f"clients use its client port {store.client.split(':')[1]}"

        def is_told(kv, advice):
            with self.assertRaises(kvstore.KvError) as caught:
                kv.get("key")
            return advice in str(caught.exception)

        for seed, advice in (store.peer, "not a store's client port"), (store.http, client_port):
            with self.subTest(seed), kvstore.Client(seed, timeout=1) as kv:
                wait_until(lambda kv=kv, advice=advice: is_told(kv, advice))
        store.wait_for("/readyz")
