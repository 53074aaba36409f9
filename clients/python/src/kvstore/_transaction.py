"""Transactions. Each read brings a proof, and the store commits only if all proofs still hold."""

import asyncio
import inspect
import os
import re
import threading
import time
from collections.abc import Iterable
from itertools import chain

from ._errors import ClaimLostError, ConflictError, InvalidRequestError, KvError, WrongValueError
from ._exchange import Route
from ._http import Message
from ._leftovers import current_task, is_running, returned_work, running_work
from ._lock import Lock
from ._process import check_not_forked
from ._scan import keys_field, to_keys
from ._session import BATCH, Session, SiteChangedError
from ._unawaited import Reads
from ._values import (
    Data,
    Duration,
    Entry,
    KeyRange,
    Write,
    range_of,
    to_bytes,
    to_entries,
    to_entry,
    to_json,
    to_number,
)
from ._waiting import Gate, back_off

# Once it has read, a transaction may have keys reserved, so it waits for no connection.
_FIRST_READ, _READ = Route("POST /v1/read?"), Route("POST /v1/read?", is_urgent=True)
_BLIND_COMMIT, _COMMIT = Route("POST /v1/transact?"), Route("POST /v1/transact?", is_urgent=True)

# A function that has a key's turn may be slow, or may wait for one of those behind it.
_STALL_SECONDS = 1.5


class Runs:
    """What the runs of one transaction share. `close` has to follow."""

    def __init__(self, session: Session, function: object) -> None:
        session.check_open()
        self.function = function
        self.turn: str | None = None  # From the second run on, it reserves the keys of the run before.
        self._session, self._began = session, time.monotonic()
        self._count = 0
        self._gate: Gate | None = None
        self._has_entered = False

    async def wait_for_others(self, updated: list[bytes]) -> bool:
        """The transactions of a process that update one key commit one after the other, since all but one would fail.

        Returns whether it has waited, so that its reads are out of date.
        """
        if self._gate or not updated:
            return False
        process, subjects = self._session.process(), [("update", key) for key in updated]
        self._gate = gate = process.gate_of(next(filter(process.has_gate, subjects), min(subjects)))
        is_taken = gate.count > 0
        self._has_entered = await gate.enter(self._began + self._session.timeout, stall=_STALL_SECONDS)
        return is_taken

    def close(self) -> None:
        if self._gate and self._has_entered:
            self._gate.leave()
        self._gate = None

    async def after_conflict(self) -> None:
        self._count += 1
        if self._count > 1:
            await self._session.closed.wait(back_off(self._count - 2))
        if time.monotonic() >= self._began + self._session.timeout:
            times = f"{self._count} times in {self._session.timeout:g} s"
            raise ConflictError(f"the transaction conflicted with other writes, or met a move to another site, {times}")


class BaseTransaction:
    """The reads and writes of one run of a transaction's function."""

    def __init__(self, session: Session, runs: Runs | None = None) -> None:
        self._session, self._runs = session, runs or Runs(session, None)
        self._pid, self._moves = os.getpid(), session.sites.moves  # No other site can check its proofs (Site law).
        self._rows: dict[bytes, Entry | None] = {}
        self._proofs: list[str] = []
        self._writes: dict[bytes, list[Write]] = {}
        self._job_operations: list[bytes] = []
        self._required: list[Lock] = []  # Checked at the commit too, in case the caller did not await the check.
        self._earlier_threads = threading.enumerate()
        self._tasks = set[asyncio.Task[object]]()
        self._reads_to_await: Reads = []
        self._reads_in_flight: list[None] = []
        self._has_ended = self._has_scanned = False

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> None:
        """Sets the key at the commit."""
        self._write(Write.put(key, value, ttl, keep_ttl))

    def put_json(self, key: Data, document: object, *, ttl: Duration | None = None, keep_ttl: bool = False) -> None:
        """Sets the key to a JSON document at the commit."""
        self.put(key, to_json(document), ttl=ttl, keep_ttl=keep_ttl)

    def delete(self, key: Data) -> None:
        """Deletes the key at the commit."""
        self._write(Write(b"delete", to_bytes(key)))

    def add(self, key: Data, by: int = 1) -> None:
        """Adds to the key's decimal number at the commit. It reads nothing, so it causes no conflict."""
        self._write(Write(b"add", to_bytes(key), by=to_number(by)))

    def append(self, key: Data, more: Data) -> None:
        """Appends to the key's value at the commit. It reads nothing, so it causes no conflict."""
        self._write(Write(b"append", to_bytes(key), to_bytes(more)))

    def _write(self, write: Write) -> None:
        self._check_open()
        self._writes[write.key] = [write] if _replaces(write) else [*self._writes.get(write.key, ()), write]

    def _add_job_operation(self, operation: bytes) -> None:
        self._check_open()
        self._job_operations.append(operation + b"}")

    async def _get(self, keys: Iterable[Data]) -> list[bytes | None]:
        self._check_open()
        wanted = [(key, self._writes.get(key, [])) for key in to_keys(keys)]
        await self._read_keys([key for key, writes in wanted if not writes or not _replaces(writes[0])])
        rows = [_after(self._rows.get(key), writes) for key, writes in wanted]
        return [row.value if row else None for row in rows]

    async def _peek(self, key: Data) -> bytes | None:
        self._check_open()
        writes = self._writes.get(key := to_bytes(key), [])
        if key in self._rows or (writes and _replaces(writes[0])):
            return (await self._get([key]))[0]
        read = await self._call(BATCH, Write(b"get", key).to_json())
        row = _after(to_entry(key, read["row"], read["bytes"]), writes)
        return row.value if row else None

    async def _scan(self, bounds: KeyRange, *, reverse: bool, limit: int | None, keys_only: bool) -> list[Entry]:
        """The limit counts rows after the transaction's own writes."""
        self._check_open()
        if (limit is not None and limit < 0) or (bounds.end and bounds.end < bounds.start):
            raise InvalidRequestError("a scan's limit is 0 or more, and its start key is not after its end key")
        if limit == 0 or not bounds.contains(bounds.start):
            return []
        writes = {key: own for key, own in self._writes.items() if bounds.contains(key)}
        deleted_count = sum(own[-1].op == b"delete" for own in writes.values())
        options = {"reverse": bool(reverse), "keys_only": bool(keys_only), "limit": limit and limit + deleted_count}
        self._has_scanned = True
        read = await self._read(b'"ranges":[{%b,%b]' % (range_of(bounds), to_json(options)[1:]))
        rows: dict[bytes, Entry | None] = {row.key: row for row in to_entries(read["ranges"][0]["rows"])}
        rows |= {key: _after(rows.get(key), own, keys_only=keys_only) for key, own in writes.items()}
        return [row for key in sorted(rows, reverse=bool(reverse)) if (row := rows[key])][:limit]

    async def _require(self, lock: Lock) -> None:
        self._check_open()
        await self._read_keys([checked_lock(lock).name])
        row = self._rows[lock.name]
        if row is None or row.revision != lock.token or not row.value.endswith(lock._holder.mark):
            raise lock._lost("has expired or was released")

    async def _read_keys(self, keys: list[bytes]) -> None:
        unread, done = [key for key in dict.fromkeys(keys) if key not in self._rows], 0
        while done < len(unread):
            rows = (await self._read(keys_field(unread, done)))["rows"]
            for key, row in zip(unread[done : done + len(rows)], rows, strict=True):
                self._rows.setdefault(key, to_entry(key, row))
            done += len(rows)

    async def _read(self, fields: bytes) -> Message:
        route = _READ if self._proofs else _FIRST_READ
        if self._runs.turn:
            # The copy of a read that waits for its turn could reserve the keys again after the commit.
            route = route._replace(has_heartbeats=True)
        read = await self._call(route, b'{%b,"turn":%b}' % (fields, to_json(self._runs.turn)))
        if not self._has_ended:
            self._runs.turn = read["turn"]
            self._proofs.append(read["proof"])
        return read

    async def _call(self, route: Route, body: bytes) -> Message:
        self._reads_in_flight.append(None)
        try:
            return await self._session.call(route, body)
        finally:
            self._reads_in_flight.pop()

    def _check_open(self) -> None:
        check_not_forked(self._pid, "transaction")
        if self._has_ended:
            raise InvalidRequestError("the transaction has ended: use it only until its function returns")
        if (task := current_task()) is not None:
            self._tasks.add(task)

    async def _commit(self, result: object, *, is_shared: bool) -> bool:
        """False = a conflict. `is_shared` = something that the function has made still refers to the transaction."""
        self._check_open()
        self._check_finished(result, is_shared=is_shared)
        for lock in self._required:
            await self._require(lock)
        self._has_ended = True
        if await self._runs.wait_for_others([key for key in self._writes if key in self._rows]):
            return False
        return await self._send([one.to_json() + b"}" for one in chain(*self._writes.values())] + self._job_operations)

    def _check_finished(self, result: object, *, is_shared: bool) -> None:
        """All of the function commits, or nothing."""
        returned = list(returned_work(result, self))
        unstarted = [read for read in self._reads_to_await if inspect.getcoroutinestate(read) == inspect.CORO_CREATED]
        running = "a task" if any(map(is_running, self._tasks)) else None
        if self._reads_in_flight and not any(task.cancelling() for task in self._tasks):
            running = running or "a thread"
        if running := running or (is_shared and running_work(self, self._runs.function, self._earlier_threads)) or None:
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
        self._has_ended = True
        try:
            return isinstance(error, KvError) or await self._send([])
        except InvalidRequestError:
            return True  # No run could be validated, and the function's own exception says more.

    async def _send(self, operations: list[bytes]) -> bool:
        turn, self._runs.turn = self._runs.turn, None
        if not operations and not turn and not self._has_scanned and len(self._rows) <= 1 and len(self._proofs) <= 1:
            return True
        body = b'{"operations":[%b],"proofs":%b,"turn":%b}' % (
            b",".join(operations),
            to_json(self._proofs),
            to_json(turn),
        )
        call = self._session.new_call(_COMMIT if self._proofs else _BLIND_COMMIT, body, once=bool(operations))
        call.moves = self._moves
        try:
            problem = (await self._session.run(call)).get("problem")
        except SiteChangedError:
            return False
        if problem and problem["kind"] == "condition_failed":
            raise ClaimLostError("the job is completed already, or its claim has expired. Nothing was written")
        self._runs.turn = problem and problem["turn"]
        return not problem


def checked_lock(lock: Lock) -> Lock:
    if not isinstance(lock, Lock):
        raise TypeError(f"require takes the lock of a `with` block, not {type(lock).__name__}")
    return lock


def _replaces(write: Write) -> bool:
    """Whether the key's value and TTL afterwards do not depend on those before."""
    return write.op in (b"put", b"delete") and not write.keeps_ttl


def _after(row: Entry | None, writes: list[Write], *, keys_only: bool = False) -> Entry | None:
    """What the transaction sees of a key after its own writes."""
    for write in writes:
        ttl = row.ttl if row and not _replaces(write) else write.ttl_ms / 1000 or None
        row = (
            None if write.op == b"delete" else Entry(write.key, b"" if keys_only else _value_after(row, write), 0, ttl)
        )
    return row


def _value_after(row: Entry | None, write: Write) -> bytes:
    if write.value is not None:
        return row.value + write.value if row and write.op == b"append" else write.value
    if row and not re.fullmatch(rb"[-+]?\d{1,20}", row.value):
        raise WrongValueError(f"the value of {write.key!r} is not a 64-bit decimal integer, which an add needs")
    return b"%d" % ((write.by or 0) + (int(row.value) if row else 0))
