"""Optimistic transactions, and their retries."""

import asyncio
import inspect
import os
from itertools import chain
from typing import Any

from ._conflicts import Conflicts
from ._connection import Connection, SiteChangedError
from ._errors import InvalidRequestError, KvError, LockLostError
from ._leftovers import FunctionRun, current_task, is_running, returned_work
from ._lock import Lock
from ._own_writes import Writes, after_writes, replaces
from ._process import check_not_forked
from ._proto import kv_pb2 as pb
from ._read_set import ReadSet
from ._transaction_scan import TransactionScan
from ._unawaited import Reads
from ._values import (
    Data,
    Duration,
    Entry,
    KeyRange,
    delete_of,
    from_json,
    put_of,
    to_bytes,
    to_entry,
    to_json,
    to_number,
    to_range,
)
from ._waiting import run_blocking


class BaseTransaction:
    """The reads and writes of one run of a transaction's function."""

    def __init__(self, connection: Connection, function: object = None, conflicts: Conflicts | None = None) -> None:
        self._conflicts = conflicts
        self._failed_key: bytes | None = None
        self._connection = connection
        self._moves = connection.sites.moves  # No other site can check its reads (Site law).
        self._reads: dict[bytes, pb.GetResponse] = {}
        self._read_set = ReadSet()
        self._writes: Writes = {}
        self._required: list[Lock] = []  # Checked at the commit too, in case the caller did not await the check.
        self._users = set[asyncio.Task[object]]()
        self._reads_to_await: Reads = []
        self._run = FunctionRun(function, self)
        self._pid = os.getpid()
        self._has_ended = False

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> None:
        """Sets the key at the commit."""
        self._write(put_of(key, value, ttl, keep_ttl))

    def put_json(self, key: Data, document: object, *, ttl: Duration | None = None, keep_ttl: bool = False) -> None:
        """Sets the key to a JSON document at the commit."""
        self.put(key, to_json(document), ttl=ttl, keep_ttl=keep_ttl)

    def delete(self, key: Data) -> None:
        """Deletes the key at the commit."""
        self._write(delete_of(key))

    def add(self, key: Data, by: int = 1) -> None:
        """Adds to the key's decimal number at the commit. It reads nothing, so it causes no conflict."""
        self._write(pb.Mutation(kind=pb.MUTATION_KIND_ADD, key=to_bytes(key), number=to_number(by)))

    def append(self, key: Data, more: Data) -> None:
        """Appends to the key's value at the commit. It reads nothing, so it causes no conflict."""
        self._write(pb.Mutation(kind=pb.MUTATION_KIND_APPEND, key=to_bytes(key), value=to_bytes(more)))

    def _write(self, write: pb.Mutation) -> None:
        self._check_open()
        if replaces(write):
            self._writes[write.key] = [write]
        else:
            self._writes.setdefault(write.key, []).append(write)

    async def _get(self, key: Data, *, is_checked: bool = True) -> bytes | None:
        self._check_open()
        key = to_bytes(key)
        writes = list(self._writes.get(key, ()))
        row = None
        if not writes or not replaces(writes[0]):
            read = await (self._read(key) if is_checked or key in self._reads else self._connection.read(key))
            row = to_entry(key, read) if read.found else None
        row = after_writes(row, writes)
        return row.value if row else None

    async def _scan(self, bounds: KeyRange, *, reverse: bool, limit: int | None, keys_only: bool) -> list[Entry]:
        self._check_open()
        scan = TransactionScan(bounds, reverse=bool(reverse), limit=limit, keys_only=keys_only)
        if scan.is_empty:
            return []
        rows = await scan.read(self._connection, self._writes)
        self._read_set.note_scan(scan.protected, scan.stored)
        return rows

    async def _require(self, lock: Lock) -> None:
        self._check_open()
        read = await self._read(checked_lock(lock).name)
        if read.revision != lock.token or read.value != lock._lease.value:
            raise LockLostError(f"the lock {lock.name!r} has expired or was released: {lock._lease.cause_of_loss}")

    async def _read(self, key: bytes) -> pb.GetResponse:
        if key not in self._reads:
            # Concurrent reads of one key must all return the revision that the commit checks.
            self._reads.setdefault(key, await self._connection.read(key))
            self._read_set.note_get(key, self._reads[key].revision if self._reads[key].found else 0)
        return self._reads[key]

    def _check_open(self) -> None:
        check_not_forked(self._pid, "transaction")
        if self._has_ended:
            raise InvalidRequestError("the transaction has ended: use it only until its function returns")
        if (task := current_task()) is not None:
            self._users.add(task)

    def _end(self) -> None:
        self._has_ended = True

    async def _commit(self, result: object, *, is_shared: bool) -> bool:
        """False = a conflict. `is_shared` = something that the function has made still refers to the transaction."""
        self._check_open()
        self._check_finished(result, is_shared=is_shared)
        for lock in self._required:
            await self._require(lock)
        self._end()
        return await self._send()

    def _check_finished(self, result: object, *, is_shared: bool) -> None:
        """All of the function commits, or nothing."""
        returned = list(returned_work(result, self))
        unstarted = [read for read in self._reads_to_await if inspect.getcoroutinestate(read) == inspect.CORO_CREATED]
        running = self._run.running_work(self) if is_shared else None
        if any(map(is_running, self._users)):
            running = "a task"
        if running:
            raise InvalidRequestError(
                f"the transaction's function returned while {running} still uses the transaction: wait for it in the "
                "function. Nothing was written"
            )
        for coroutine in filter(inspect.iscoroutine, returned + unstarted):
            coroutine.close()
        if returned:
            raise TypeError(
                f"the transaction's function returned a {type(returned[0]).__name__}, which would not run before the "
                "commit: use a plain function, or await all work in a transaction of kvstore.aio"
            )
        if unstarted:
            raise TypeError("the transaction's function did not await a get or a scan. Nothing was written")

    async def _abort(self, error: Exception) -> bool:
        """False = a conflict: the function may have failed on reads from different moments."""
        self._end()
        self._writes.clear()
        try:
            return isinstance(error, KvError) or await self._send()
        except InvalidRequestError:
            return True  # No run could be validated, and the function's own exception says more.

    async def _send(self) -> bool:
        if self._read_set.is_stale or (not self._writes and self._read_set.is_one_get):
            return not self._read_set.is_stale
        updated = [key for key in self._writes if key in self._reads]
        if self._conflicts is not None and not await self._conflicts.before_commit(updated):
            return False
        request = pb.TransactRequest(mutations=[*self._read_set.to_checks(), *chain(*self._writes.values())])
        try:
            response = await self._connection.call(
                "Transact",
                request,
                pb.TransactResponse,
                once=bool(self._writes),
                urgent=bool(self._reads),
                moves=self._moves,
            )
        except SiteChangedError:
            return False
        self._failed_key = min(response.failed_keys, default=None)
        return response.outcome == pb.WRITE_OUTCOME_APPLIED


def checked_lock(lock: Lock) -> Lock:
    if not isinstance(lock, Lock):
        raise TypeError(f"require takes the lock of a `with` block, not {type(lock).__name__}")
    return lock


class Transaction(BaseTransaction):
    """One run of a transaction's function. Its writes commit together, if no key that it has read has changed."""

    def get(self, key: Data) -> bytes | None:
        """Returns the value, with this transaction's own writes; None = the key is absent."""
        return run_blocking(self._get(key))

    def get_json(self, key: Data) -> Any:
        """Returns the key's JSON document; None = the key is absent."""
        return from_json(self.get(key))

    def peek(self, key: Data) -> bytes | None:
        """Returns the value without checking it at the commit, so a later change causes no conflict."""
        return run_blocking(self._get(key, is_checked=False))

    def scan(
        self,
        prefix: Data | KeyRange | None = b"",
        *,
        start: Data = b"",
        end: Data = b"",
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
    ) -> list[Entry]:
        """Returns the rows of a range, with this transaction's own writes. It commits only if they are still all."""
        bounds = to_range(prefix, start, end)
        return run_blocking(self._scan(bounds, reverse=reverse, limit=limit, keys_only=keys_only))

    def require(self, lock: Lock) -> None:
        """Commits only while the lock is held; otherwise the transaction raises LockLostError."""
        run_blocking(self._require(lock))
