"""Scans in transactions, against the cluster in KVCTL_SEEDS. Its regions meet at "m"."""

import asyncio
import random
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import SEEDS

import kvstore
from kvstore import tuples

# These keys lie around the regions' boundary, and no other test has any.
START, END = "lz", "m!"
KEYS = [f"lz{number}" for number in range(5)] + [f"m {number}" for number in range(5)]


class ScanTests(unittest.TestCase):
    def setUp(self):
        self.kv = self.enterContext(kvstore.Client(SEEDS, timeout=120))
        for key in KEYS:
            self.addCleanup(self.kv.delete, key)

    def count_runs(self, read, disturb):
        runs = []

        def run(tx):
            runs.append(read(tx))
            if len(runs) == 1:
                disturb()
            tx.put("scans/result", "")

        self.kv.transact(run)
        return len(runs)

    def test_a_room_is_not_overbooked(self):
        def book(guest):
            def run(tx):
                if len(tx.scan(tuples.range_of("seat", 7))) < 3:
                    tx.put(tuples.pack("seat", 7, guest), "")

            self.kv.transact(run)

        with ThreadPoolExecutor(8) as guests:
            list(guests.map(book, range(8)))

        seats = [tuples.unpack(row.key)[:2] for row in self.kv.scan(tuples.range_of("seat"))]
        self.assertEqual([("seat", 7)] * 3, seats)

    def test_a_limit_protects_the_keys_up_to_its_last_row(self):
        self.kv.put("lz2", "", ttl=3600)
        self.kv.put("m 2", "")
        for reverse, key, runs in [(False, "lz3", 1), (False, "lz1", 2), (True, "m 1", 1), (True, "m 2", 2)]:
            counted = self.count_runs(
                lambda tx, reverse=reverse: tx.scan(start=START, end=END, limit=1, reverse=reverse),
                lambda key=key: self.kv.put(key, ""),
            )
            self.assertEqual(runs, counted, key)

    def test_a_delete_conflicts(self):
        self.kv.put("m 2", "")
        self.assertEqual(2, self.count_runs(lambda tx: tx.scan(start=START, end=END), lambda: self.kv.delete("m 2")))

    def test_a_get_that_disagrees_with_a_scan_conflicts(self):
        def run(tx):
            rows = tx.scan(start=START, end=END)
            if not rows:
                self.kv.put("lz1", "new")
            return len(rows), tx.get("lz1")

        self.assertEqual((1, b"new"), self.kv.transact(run))

    def test_own_writes_show_as_in_a_sorted_map(self):
        draw, model = random.Random(7), {}

        def run(tx):
            for _ in range(6):
                key, limit, reverse = draw.choice(KEYS).encode(), draw.choice([None, 0, 1, 2, 3]), draw.random() < 0.5
                if draw.random() < 0.5:
                    model[key] = str(draw.random()).encode()
                    tx.put(key, model[key])
                else:
                    model.pop(key, None)
                    tx.delete(key)
                rows = tx.scan(start=START, end=END, limit=limit, reverse=reverse)
                self.assertEqual(sorted(model.items(), reverse=reverse)[:limit], [(row.key, row.value) for row in rows])

        for _ in range(15):
            self.kv.transact(run)

    def test_more_ranges_than_the_limit_are_an_error(self):
        self.kv.transact(lambda tx: [tx.scan(f"scans/{number:03}/") for number in [*range(100), 7]])
        with self.assertRaisesRegex(kvstore.InvalidRequestError, "100 ranges"):
            self.kv.transact(lambda tx: [tx.scan(f"scans/{number:03}/") for number in range(101)])

    def test_too_many_rows_are_a_definite_error(self):
        def put_rows(tx, first):
            for number in range(first, first + 5001):
                tx.put(f"scans/ttl/{number}", "", ttl=3600)

        self.kv.transact(lambda tx: put_rows(tx, 10_000))
        self.kv.transact(lambda tx: put_rows(tx, 20_000))

        with self.assertRaisesRegex(kvstore.InvalidRequestError, "limit of 10000 rows"):
            self.kv.transact(lambda tx: tx.scan("scans/ttl/"))
        with self.assertRaises(ZeroDivisionError):
            self.kv.transact(lambda tx: len([tx.scan(f"scans/{number:03}/") for number in range(101)]) / 0)
        self.kv.delete_range("scans/ttl/")

    def test_asyncio(self):
        async def run(tx):
            tx.put("lz1", "own")
            return [row.value for row in await tx.scan(start=START, end=END)]

        async def main():
            async with kvstore.aio.Client(SEEDS, timeout=120) as kv:
                return await kv.transact(run)

        self.assertEqual([b"own"], asyncio.run(main()))

    def test_other_bytes_are_no_tuple(self):
        for key, why in [(b"\x02a", "truncated"), (b"\x14\x16\x01", "byte 1"), (b"\x05", "0x05")]:
            self.assertRaisesRegex(ValueError, why, tuples.unpack, key)
        self.assertRaisesRegex(ValueError, "2\\*\\*64", tuples.pack, 2**64)
        self.assertRaisesRegex(TypeError, "list", tuples.pack, [])
