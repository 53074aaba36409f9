"""Applications mock the clients with unittest.mock, and use mocks in real transactions."""

import asyncio
import inspect
import unittest
import uuid
from collections import deque
from concurrent.futures import Future
from unittest import mock

from support import PATIENCE, SEEDS

import kvstore
from kvstore import aio


class Mocks(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.kv = self.enterContext(kvstore.Client(SEEDS, timeout=PATIENCE))
        self.aio = await self.enterAsyncContext(aio.Client(SEEDS, timeout=PATIENCE))
        self.key = f"doubles/{uuid.uuid4()}"

    async def test_the_reads_of_a_mocked_transaction_can_be_awaited(self):
        real = await self.aio.transact(lambda tx: tx)
        for spec in (aio.Transaction, real):
            self.assertTrue(inspect.iscoroutinefunction(spec.get) and inspect.iscoroutinefunction(spec.scan))
            for make in (mock.create_autospec, mock.Mock, mock.MagicMock, mock.AsyncMock):
                with self.subTest(spec=spec, make=make):
                    tx = make(spec)
                    tx.get.return_value, tx.scan.return_value = b"1", []
                    self.assertEqual((b"1", []), (await tx.get("key"), await tx.scan("prefix", limit=1)))
                    tx.get.assert_awaited_once()

    async def test_a_read_of_a_real_transaction_can_be_patched(self):
        async def read(tx, on_class, options):
            with mock.patch.object(aio.Transaction if on_class else tx, "get", **options) as get:
                get.return_value = b"mocked"
                found = await tx.get(self.key)
            return found, await tx.get(self.key)

        for on_class in (True, False):
            for options in ({}, {"autospec": True}):
                with self.subTest(on_class=on_class, **options):
                    found = await self.aio.transact(lambda tx, given=(on_class, options): read(tx, *given))
                    self.assertEqual((b"mocked", None), found)

    async def test_a_function_that_returns_a_mock_commits(self):
        for spec in (None, Future, deque, map):
            for make in (mock.Mock, mock.MagicMock, mock.AsyncMock):
                result = make(spec)

                def function(tx, result=result):
                    result.transaction = tx
                    tx.put(self.key, "")
                    return [result]

                with self.subTest(spec=spec, make=make):
                    self.assertEqual([result], self.kv.transact(function))
                    self.assertEqual([result], await self.aio.transact(function))

    async def test_a_mock_can_be_the_function(self):
        def function(tx):
            pass

        for one in (mock.MagicMock(), mock.Mock(spec=function), mock.create_autospec(function)):
            with self.subTest(one):
                self.assertIs(one.return_value, self.kv.transact(one))
        awaited = mock.AsyncMock()
        self.assertIs(awaited.return_value, await self.aio.transact(awaited))

    async def test_a_task_that_has_a_mock_which_was_given_the_transaction_commits(self):
        async def report(audit):
            await asyncio.sleep(PATIENCE)

        def function(tx):
            audit = mock.Mock()
            audit(tx)
            tx.put(self.key, "written")
            self.addCleanup(asyncio.create_task(report(audit)).cancel)

        await self.aio.transact(function)
        self.assertEqual(b"written", self.kv.get(self.key))

    def test_a_transaction_can_be_made_on_a_mock(self):
        for kind in (kvstore.Transaction, aio.Transaction):
            kind(mock.Mock()).put("key", "value")
