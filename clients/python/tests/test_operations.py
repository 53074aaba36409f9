"""Batches, pages, and the writes of a transaction that need no read."""

import os
import unittest
import uuid
from datetime import datetime

from proxy import Proxy
from support import PATIENCE, SEEDS

import kvstore
from kvstore import KeyRange, WriteBatch


class Operations(unittest.TestCase):
    def setUp(self):
        self.kv = self.enterContext(kvstore.Client(SEEDS, timeout=PATIENCE))
        self.low, self.high = f"b/{uuid.uuid4()}/", f"y/{uuid.uuid4()}/"  # In two regions.
        self.addCleanup(self.kv.delete_range, self.low)
        self.addCleanup(self.kv.delete_range, self.high)

    def test_a_batch_is_atomic_and_in_order(self):
        batch = WriteBatch().require(self.high, None).put(self.low, "1").require(self.low, "1").put(self.high, "2")
        self.assertTrue(self.kv.batch(batch))
        self.assertFalse(self.kv.batch(batch.delete(self.low)))
        self.assertEqual([b"1", b"2"], self.kv.multi_get([self.low, self.high]))

    def test_a_large_batch_says_how_far_it_came(self):
        batch = WriteBatch()
        for number in range(5100):
            batch.put(f"{self.low}{number}", "").put(f"{self.high}{number}", "")
        with self.assertRaises(kvstore.BatchError) as failed:
            self.kv.batch(batch.put("", "no key"))
        self.assertEqual((10_000, 5000), (failed.exception.applied, len(list(self.kv.scan(self.high)))))
        self.assertEqual("invalid", failed.exception.kind)
        self.assertRaisesRegex(kvstore.InvalidRequestError, "atomic", self.kv.batch, batch.require("a", None))

    def test_a_transaction_reads_and_writes_ten_thousand_binary_keys(self):
        def increment(tx):
            for key, value in zip(keys, tx.multi_get(keys), strict=True):
                tx.put(key, (value or b"") + b"\xff")

        for prefixes in ([self.low], [self.low, self.high]):
            keys = [prefixes[number % len(prefixes)].encode() + number.to_bytes(2) for number in range(10_000)]
            self.kv.transact(increment)
        self.assertEqual([b"\xff\xff", b"\xff"] * 5000, self.kv.multi_get(keys))
        keys.append(self.low.encode())
        self.assertRaisesRegex(kvstore.InvalidRequestError, "10001 keys", self.kv.transact, increment)

    def test_a_scan_lists_one_level(self):
        for name in ("a", "b/1", "b/2", "c/d/3"):
            self.kv.put(self.low + name, name)
        rows = [
            (row.key.decode().removeprefix(self.low), row.revision > 0) for row in self.kv.scan(self.low, delimiter="/")
        ]
        self.assertEqual([("a", True), ("b/", False), ("c/", False)], rows)

    def test_a_scan_returns_any_value_whole(self):
        def disturb(_, lines):
            """The first response is truncated, and the others begin with heartbeats."""
            return lines[:2] if len(proxy.requests) == 1 else [b"", b"", *lines]

        values = [b"", b"\n", b'\n{"raw":1}\r\n\n', os.urandom(1 << 20), b"last"]
        revisions = [self.kv.put(f"{self.low}{number}", value, ttl=600) for number, value in enumerate(values)]
        proxy = self.enterContext(Proxy(disturb))
        for kv in (self.kv, self.enterContext(kvstore.Client(proxy.address, timeout=PATIENCE))):
            rows = list(kv.scan(self.low))
            self.assertTrue(values == [row.value for row in rows])
            self.assertEqual(revisions, [row.revision for row in rows])
            self.assertTrue(all(0 < row.ttl <= 600 for row in rows))

    def test_a_view_shows_one_moment(self):
        keys = [f"{prefix}{number:04}" for prefix in (self.low, self.high) for number in range(1200)]
        batch = WriteBatch()
        for key in keys:
            batch.put(key, key * 20)
        self.kv.batch(batch)
        next(self.kv.watch(self.high, from_now=True))  # Only a watched region continues without a reset.
        with self.kv.view(start=self.low, end=self.high + "z") as view:
            self.kv.delete_range(self.low)
            self.kv.put(self.high + "new", "")
            self.assertEqual(keys, [row.key.decode() for one in (self.low, self.high) for row in view.scan(one)])
            self.assertTrue([key.encode() * 20 for key in keys[::-1]] == view.multi_get(keys[::-1]))
            self.assertIsNone(view.get(self.high + "new"))
            self.assertRaisesRegex(kvstore.InvalidRequestError, "outside", view.get, "z")
        batches = self.kv.watch(start=self.high, end=self.high + "z", cursor=view.cursor)
        changes = (change for batch in batches for change in batch.changes)
        self.assertEqual((self.high + "new").encode(), next(changes).key)
        self.assertRaisesRegex(kvstore.InvalidRequestError, "closed", view.get, self.low)

    def test_pages_stay_in_their_range(self):
        for name in "abcd":
            self.kv.put(self.low + name, name)
        for reverse, expected in ((False, b"abcd"), (True, b"dcba")):
            first = self.kv.scan_page(self.low, limit=2, reverse=reverse)
            last = self.kv.scan_page(self.low, token=first.token, limit=2, reverse=reverse)
            self.assertEqual((expected, None), (b"".join(row.value for row in first.rows + last.rows), last.token))
            self.assertEqual([], self.kv.scan_page(self.high, token=first.token, reverse=reverse).rows)
        for token in (first.token, "x", "ü"):
            self.assertRaises(kvstore.InvalidRequestError, self.kv.scan_page, self.low, token=token)
        self.assertEqual([b"c", b"d"], [row.value for row in self.kv.scan(self.low, start=self.low + "c")])

    def test_adds_and_peeks_do_not_conflict(self):
        def run(tx):
            tx.add(self.low, 5)
            tx.append(self.high, tx.peek(self.low))
            self.kv.add(self.low, 100)

        self.kv.transact(run)
        self.assertEqual([b"105", b"5"], self.kv.multi_get([self.low, self.high]))

    def test_reads_see_own_adds_and_appends(self):
        def run(tx):
            tx.add(self.low, 2)
            tx.append(self.low, "0")
            tx.delete(self.low + "x")
            tx.add(self.low + "x", -1)
            return tx.get(self.low), [(row.value, bool(row.ttl)) for row in tx.scan(self.low)]

        self.kv.batch(WriteBatch().put(self.low, "1", ttl=600).put(self.low + "x", "text", ttl=600))
        rows = [(b"30", True), (b"-1", False)]
        self.assertEqual((b"30", rows), self.kv.transact(run))
        self.assertEqual(rows, [(row.value, bool(row.ttl)) for row in self.kv.scan(self.low)])

    def test_results(self):
        self.assertEqual(2, self.kv.append(self.low, "ab"))
        entry = self.kv.get_entry(self.low, read_from="nearest")
        self.assertTrue(self.kv.touch(self.low, expected=entry, ttl=6000))
        self.kv.put(self.low, "ab", keep_ttl=True)
        self.assertGreater(self.kv.get_entry(self.low).ttl, 5000)
        self.assertFalse(self.kv.compare_and_delete(self.low, expected=entry))
        self.assertEqual((0, 7), (self.kv.reset_sequence(self.low, 7), self.kv.get_sequence(self.low)))

    def test_ambiguous_input_is_rejected(self):
        for half_open in (KeyRange(self.low, b""), KeyRange(b"", self.low), KeyRange.starting_at("")):
            self.assertRaises(kvstore.InvalidRequestError, self.kv.delete_range, half_open)
        self.assertRaises(kvstore.InvalidRequestError, self.kv.delete_range, KeyRange(None, None))
        self.assertRaises(kvstore.InvalidRequestError, self.kv.get, "a", max_staleness=1)
        self.assertRaises(ValueError, self.kv.put_json, self.low, float("nan"))
        self.assertRaisesRegex(ValueError, "time zone", kvstore.tuples.pack, datetime(2027, 1, 1))
