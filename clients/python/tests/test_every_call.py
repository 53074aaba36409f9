"""Calls every public method with None and with an empty value in each argument, after close, and in an outage."""

import asyncio
import inspect
import logging
import socket
import unittest
import uuid
from contextlib import closing

from support import PATIENCE, SEEDS, address_of

import kvstore

# What a call may raise.
DOCUMENTED = (kvstore.KvError, TypeError)

NEAREST = {"read_from": "nearest", "max_staleness": 1}
SCAN = {"prefix": "KEY", "start": "", "end": "", "reverse": True, "limit": 1, "keys_only": True, "delimiter": ""}

# The arguments of a valid call, and the value that it leaves in its key.
ROWS = {
    "get": ({"key": "KEY", **NEAREST}, b"1"),
    "get_entry": ({"key": "KEY", **NEAREST}, b"1"),
    "get_json": ({"key": "KEY", **NEAREST}, b"1"),
    "exists": ({"key": "KEY", **NEAREST}, b"1"),
    "peek": ({"key": "KEY"}, b"1"),
    "multi_get": ({"keys": ["KEY"], **NEAREST}, b"1"),
    "multi_get_entries": ({"keys": ["KEY"], **NEAREST}, b"1"),
    "put": ({"key": "KEY", "value": "2", "ttl": 600, "keep_ttl": True}, b"2"),
    "put_json": ({"key": "KEY", "document": None, "ttl": 600, "keep_ttl": True}, b"null"),
    "compare_and_put": ({"key": "KEY", "value": "2", "expected": "1", "ttl": 600, "keep_ttl": True}, b"2"),
    "get_and_put": ({"key": "KEY", "value": "2"}, b"2"),
    "append": ({"key": "KEY", "more": "2"}, b"12"),
    "touch": ({"key": "KEY", "expected": "1", "ttl": 600}, b"1"),
    "batch": ({"batch": "BATCH"}, b"2"),
    "compare_and_delete": ({"key": "KEY", "expected": "1"}, None),
    "delete_range": ({"prefix": "KEY"}, None),
    "multi_put": ({"rows": "ROWS", "ttl": 600}, b"2"),
    "multi_delete": ({"keys": ["KEY"]}, None),
    "count": ({"prefix": "KEY", "start": "", "end": ""}, b"1"),
    "get_sequence": ({"key": "KEY"}, b"1"),
    "reset_sequence": ({"key": "KEY", "to": 5}, b"1"),
    "scan_page": (
        {"token": None, **SCAN},
        b"1",
    ),
    "delete": ({"key": "KEY"}, None),
    "add": ({"key": "KEY", "by": 1, "ttl": 600}, b"2"),
    "next_sequence": ({"key": "KEY", "count": 1}, b"1"),
    "scan": (SCAN, b"1"),
    "view": ({"prefix": "KEY", "start": "", "end": ""}, b"1"),
    "transact": ({"function": "FUNCTION"}, b"2"),
    "lock": ({"name": "LOCK", "ttl": 600, "wait": 60, "owner": "me", "fair": True}, b"1"),
    "watch": (
        {"prefix": "KEY", "start": "", "end": "", "cursor": None, "from_now": True, "keys_only": True, "duration": 60},
        b"1",
    ),
    "require": ({"lock": "HELD"}, b"1"),
    "close": None,
}

# The arguments for which None is documented, or is the same as False or as leaving them out beside a prefix.
MAY_BE_NONE = {
    "ttl",
    "expected",
    "limit",
    "owner",
    "cursor",
    "reverse",
    "keys_only",
    "from_now",
    "fair",
    "prefix",
    "start",
    "end",
    "keep_ttl",
    "document",
    "token",
}
NEEDS_A_VALUE = {
    ("lock", "ttl"),
    ("touch", "ttl"),
    ("touch", "expected"),
    ("compare_and_delete", "expected"),
    ("delete_range", "prefix"),
    ("scan_page", "limit"),
}


def methods_of(owner):
    return [name for name, _ in inspect.getmembers(owner, inspect.isfunction) if not name.startswith("_")]


def arguments_of(owner, name, key):
    """The row's arguments that the method has; a transaction's methods lack some."""
    names = list(inspect.signature(getattr(owner, name)).parameters)[1:]
    values = {"KEY": key, "ROWS": [(key, "2")], "LOCK": key + "/lock", "FUNCTION": lambda tx: tx.put(key, "2")}
    values["BATCH"] = kvstore.WriteBatch().put(key, "2")
    given = ROWS[name][0]
    return {one: [key] if one == "keys" else values.get(given[one], given[one]) for one in names}


async def finish(result):
    """Does with a result what its caller would."""
    if hasattr(result, "__aenter__"):
        async with result:
            return
    if hasattr(result, "__enter__"):
        with result:
            return
    if hasattr(result, "__anext__"):
        await anext(result, None)
        await result.aclose()
    elif inspect.isgenerator(result):
        with closing(result):
            next(result, None)
    elif inspect.isawaitable(result):
        await result


class EveryCall(unittest.IsolatedAsyncioTestCase):
    KINDS = (kvstore.Client, kvstore.aio.Client)

    def setUp(self):
        logging.disable(logging.ERROR)
        self.addCleanup(logging.disable, logging.NOTSET)
        self.judge = self.enterContext(kvstore.Client(SEEDS, timeout=PATIENCE))
        self.prefix = f"every/{uuid.uuid4()}/"
        self.key = self.prefix + "m"
        for name in "amz":
            self.judge.put(self.prefix + name, "1")

    def calls(self, owner):
        return [(name, arguments_of(owner, name, self.key)) for name in methods_of(owner) if ROWS[name]]

    def assert_leaves(self, *values):
        found = {row.key.decode().removeprefix(self.prefix): row.value for row in self.judge.scan(self.prefix)}
        self.assertIn(found.pop("m", None), values)
        self.assertEqual({"a": b"1", "z": b"1"}, found)
        self.judge.put(self.key, "1")

    async def check_arguments(self, name, arguments, call):
        await call(arguments)
        self.assert_leaves(ROWS[name][1])
        for argument, valid in arguments.items():
            with self.subTest(method=name, argument=argument, value=None):
                if argument in MAY_BE_NONE and (name, argument) not in NEEDS_A_VALUE:
                    await call(arguments | {argument: None})
                    self.assert_leaves(b"1" if argument == "expected" else ROWS[name][1])
                else:
                    with self.assertRaises(DOCUMENTED):
                        await call(arguments | {argument: None})
                    self.assert_leaves(b"1")
            if isinstance(valid, str | int | list):
                with self.subTest(method=name, argument=argument, value="empty"):
                    try:
                        await call(arguments | {argument: type(valid)()})
                        self.assert_leaves(ROWS[name][1], b"1", b"" if argument == "value" else b"1")
                    except kvstore.InvalidRequestError:
                        self.assert_leaves(b"1")

    def test_every_method_has_a_row(self):
        owners = (*self.KINDS, kvstore.Transaction, kvstore.aio.Transaction)
        self.assertEqual(set(ROWS), {name for owner in owners for name in methods_of(owner)})

    async def test_client_with_none_and_empty(self):
        for kind in self.KINDS:
            kv = kind(SEEDS, timeout=PATIENCE)
            for name, arguments in self.calls(kind):
                method = getattr(kv, name)
                await self.check_arguments(name, arguments, lambda given, method=method: finish(method(**given)))
            await finish(kv.close())

    async def test_transaction_with_none_and_empty(self):
        async with kvstore.aio.Client(SEEDS, timeout=PATIENCE) as kv, kv.lock("lock/" + self.key, ttl=600) as lock:

            async def blocking(given):
                self.judge.transact(lambda tx: getattr(tx, name)(**given))

            async def awaiting(given):
                await kv.transact(lambda tx: finish(getattr(tx, name)(**given)))

            for owner, call in ((kvstore.Transaction, blocking), (kvstore.aio.Transaction, awaiting)):
                for name, arguments in self.calls(owner):
                    await self.check_arguments(name, {"lock": lock} if name == "require" else arguments, call)

    async def test_transaction_after_its_end(self):
        async with kvstore.aio.Client(SEEDS, timeout=PATIENCE) as kv, kv.lock("lock/" + self.key, ttl=600) as lock:
            for ended in (self.judge.transact(lambda tx: tx), await kv.transact(lambda tx: tx)):
                for name, arguments in self.calls(type(ended)):
                    with self.subTest(method=name), self.assertRaisesRegex(kvstore.InvalidRequestError, "has ended"):
                        await finish(getattr(ended, name)(**({"lock": lock} if name == "require" else arguments)))
        self.assert_leaves(b"1")

    async def test_after_close(self):
        for kind in self.KINDS:
            kv = kind(SEEDS)
            await finish(kv.close())
            await finish(kv.close())
            for name, arguments in self.calls(kind):
                with self.subTest(method=name):
                    if name == "watch":
                        await finish(kv.watch(**arguments))
                    else:
                        with self.assertRaisesRegex(kvstore.UnavailableError, "closed"):
                            await finish(getattr(kv, name)(**arguments))
        self.assert_leaves(b"1")

    async def test_in_an_outage(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            for kind in self.KINDS:
                kv = kind(address_of(unused), timeout=0.05)
                for name, arguments in self.calls(kind):
                    with self.subTest(method=name), self.assertRaises((kvstore.UnavailableError, kvstore.InDoubtError)):
                        await finish(getattr(kv, name)(**arguments))
                await finish(kv.close())

    async def test_closing_ends_a_watch_in_an_outage(self):
        with closing(self.judge.watch(self.key)) as batches:
            cursor = next(batches).cursor
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            for end in ("aclose", "close"):
                async with kvstore.aio.Client(address_of(unused)) as kv:
                    watch = kv.watch(self.key, cursor=cursor)
                    reader = asyncio.ensure_future(anext(watch, "ended"))
                    await asyncio.sleep(0.1)
                    await (watch.aclose() if end == "aclose" else kv.close())
                    self.assertEqual("ended", await asyncio.wait_for(reader, PATIENCE))

    def test_none_is_open_as_a_prefix_and_in_a_key_range(self):
        first, last = (self.prefix + "a").encode(), (self.prefix + "z").encode()
        for prefix, expected in (
            (None, {first, last}),
            (kvstore.KeyRange(None, None), {first, last}),
            (kvstore.KeyRange(None, last), {first}),
            (kvstore.KeyRange(last, None), {last}),
        ):
            with self.subTest(prefix):
                self.assertEqual(expected, {row.key for row in self.judge.scan(prefix, keys_only=True)} & {first, last})
        rows = self.judge.transact(lambda tx: tx.scan(kvstore.KeyRange(last, None), limit=1))
        self.assertEqual([last], [row.key for row in rows])
        self.assertEqual(1, len(list(self.judge.scan(None, start=self.key, end=self.key + "0"))))

    def test_none_is_rejected_as_start_or_end(self):
        for arguments in ({"start": None}, {"start": "a", "end": None}):
            with self.subTest(arguments), self.assertRaises(TypeError):
                next(self.judge.scan(**arguments))

    def test_a_multi_put_takes_no_text_for_a_pair(self):
        with self.assertRaisesRegex(TypeError, "pairs of key and value"):
            self.judge.multi_put(["ab", "cd"])

    def test_a_scan_with_a_negative_limit_is_empty(self):
        self.assertEqual([], list(self.judge.scan(self.prefix, limit=-1)))
