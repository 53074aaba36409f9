"""Calls: the way to the right cluster, and retries that take effect once."""

import asyncio
import os
import time

from ._errors import AccessDeniedError, InDoubtError, UnavailableError
from ._exchange import Call, Exchange, Route
from ._failure import Failure
from ._http import Message
from ._process import Process, check_not_forked
from ._seeds import Cluster, OpenSite
from ._sites import WAITING_SECONDS, Sites
from ._values import Write
from ._waiting import Signal, back_off, is_blocking, is_interruptible

BATCH = Route("POST /v1/batch?packed&", is_shared=True, is_packed=True)
RENEW = Route("POST /v1/renew?", is_shared=True, is_urgent=True)

_LAST_ATTEMPT_SECONDS = 0.5  # A shorter one could time out, and replace a store's definite error with doubt.
_OUTAGE_SECONDS = 0.5

# Slow calls start a search for a nearer seed at most so often.
_SLOW_SECONDS = 0.02
_SEARCH_SECONDS = 60


class SiteChangedError(UnavailableError):
    """The client has left the cluster that a transaction has read. Nothing was written."""


class Session:
    def __init__(self, sites: list[OpenSite], timeout: float, *, any_site: bool) -> None:
        self.timeout = timeout
        self.closed = Signal()
        self.sites = Sites(sites, self.process, self.closed, any_site)
        self._processes = {os.getpid(): Process()}
        self._clock_offset_ms = 0
        self._next_search = time.monotonic() + 1

    def process(self) -> Process:
        """A child process has nothing of its parent's: neither connections, nor callers to wait for."""
        if (process := self._processes.get(pid := os.getpid())) is None:
            process = self._processes.setdefault(pid, Process())
            for other in set(self._processes) - {pid}:
                self._processes.pop(other, None)
            self.sites.want_survey(_SEARCH_SECONDS)
        return process

    def check_open(self) -> None:
        if self.closed.is_set:
            raise UnavailableError("the client is closed")

    def close(self) -> None:
        self.closed.set()
        self.sites.close()
        self.process().close()

    def new_call(self, route: Route, body: bytes, *, once: bool = False, timeout: float | None = None) -> Call:
        """A write that is sent `once` has an idempotency key. Any other call has to be safe to repeat."""
        timeout = self.timeout if timeout is None else timeout
        return Call(route, body, timeout, time.monotonic() + timeout, once, self._new_identity() if once else None)

    async def call(self, route: Route, body: bytes, *, once: bool = False) -> Message:
        return await self.run(self.new_call(route, body, once=once))

    async def write(self, write: Write, more: bytes = b"") -> Message:
        """Sends a write in a batch, with `more` fields of JSON."""
        raw = b"" if write.value is None else b',"raw":%d' % len(write.value)
        call = self.new_call(BATCH, write.to_json(has_value=False) + raw + more, once=True)
        call.raw = write.value or b""
        return await self.run(call)

    async def write_unrepeated(self, target: str, body: bytes) -> None:
        """Sends a write that takes no idempotency key. A copy could replace later writes, so it has none."""
        call = self.new_call(Route(target, is_copied=False), body)
        call.is_write = True
        await self.run(call)

    async def run(self, call: Call) -> Message:
        """Returns the result. That is a problem after a conflict, a failed condition, or a lock that is held."""
        process, cluster, token, count = self.process(), self.sites.cluster, "", 0
        failure: Failure | None = None
        while (began := time.monotonic()) < call.deadline and (call.outlives_client or not self.closed.is_set):
            check_not_forked(process.pid, "call")
            # A write in doubt keeps its site and its token: elsewhere, or as another user, it would be applied again.
            if not call.is_in_doubt:
                if (cluster := self.sites.cluster) is None:
                    await self._wait_for_choice(call)
                    continue
                if call.moves not in (None, self.sites.moves):
                    raise SiteChangedError("another site has become the primary")
                token = cluster.current.site.token.header()
            assert cluster is not None
            await self._exchange_for(call, process, cluster, token).finish(call)
            if isinstance(call.outcome, dict):
                return self._accept(call.outcome, began)
            assert call.outcome is not None
            failure, count = self._judge(call, call.outcome, cluster), count + 1
            if not await self._prepare_retry(call, failure, cluster, count):
                break
        reasons = "the client is closed" if self.closed.is_set else call.describe_failures()
        if call.is_in_doubt:
            raise InDoubtError(f"the write may have taken effect: {reasons}")
        if failure and failure.is_denial and cluster:
            raise AccessDeniedError(f"{failure.reason}; {cluster.current.site.token.problem}")
        raise UnavailableError(f"no store served the request within {call.timeout:g} s: {reasons}")

    async def _wait_for_choice(self, call: Call) -> None:
        if failure := await self.sites.wait_for_choice(call.deadline - time.monotonic()):
            call.reasons = {"the seeds": failure.reason}
            if failure.retry == "never":
                raise failure.to_error()

    def _exchange_for(self, call: Call, process: Process, cluster: Cluster, token: str) -> Exchange:
        def is_over(one: Call) -> bool:
            has_moved = cluster is not self.sites.cluster and (one.route.is_lasting or not one.is_write)
            return has_moved or (self.closed.is_set and not one.outlives_client)

        call.outcome = call.woken = None
        if not call.route.is_shared or is_interruptible():
            return Exchange(process, cluster, token, call, is_over)
        # A caller on a blocked event loop could not drive the request for others.
        subject = (call.route, cluster, token, None if is_blocking.get() else asyncio.get_running_loop())
        with process.lock:
            exchange: Exchange | None = process.gathering.get(subject)
            if exchange is not None and exchange.try_join(call):
                return exchange
        return Exchange(process, cluster, token, call, is_over, subject)

    def _accept(self, result: Message, began: float) -> Message:
        if began > self._next_search and time.monotonic() - began > _SLOW_SECONDS:
            self._next_search = began + _SEARCH_SECONDS
            self.sites.want_survey(0)
        if "problem" in result and result["problem"]["kind"] == "wrong_value":
            raise Failure.of(result["problem"], "").to_error()
        return result

    def _judge(self, call: Call, failure: Failure, cluster: Cluster) -> Failure:
        """Moves to the next store, unless the request or the site is at fault. Returns what the failure means."""
        is_foreign = failure.problem is not None and "cluster" in failure.problem
        if failure.kind == "not_primary" and not self.sites.may_move:
            return failure._replace(kind="read_only", retry="never")
        if is_foreign and self.sites.is_replaced:
            return Failure("replaced", f"the cluster was replaced: {failure.reason}; create a new client", "never")
        if failure.retry == "elsewhere" and call.store is not None:
            self.sites.want_survey(WAITING_SECONDS if is_foreign or failure.kind == "not_primary" else _OUTAGE_SECONDS)
            cluster.move_past(call.store)
        return failure

    async def _prepare_retry(self, call: Call, failure: Failure, cluster: Cluster, count: int) -> bool:
        """False = the call has ended without a result. It raises a store's final rejection."""
        problem = failure.problem or {}
        if call.is_in_doubt and (failure.retry == "never" or failure.kind == "not_primary" or not call.identity):
            return False
        if failure.kind == "first_sent":
            self._clock_offset_ms = problem["cluster_unix_ms"] - time.time_ns() // 1_000_000
            call.identity = self._new_identity()
        elif failure.retry == "never":
            if not (failure.is_denial and cluster.current.site.token.may_replace(failure.token)):
                raise failure.to_error()
        pause = problem.get("retry_after_ms", 0) / 1000 + back_off(count)
        pause = min(pause, WAITING_SECONDS) if failure.kind == "not_primary" else pause
        left = call.deadline - time.monotonic()
        is_last = bool(problem) and left - pause < min(_LAST_ATTEMPT_SECONDS, call.timeout / 8)
        await (Signal() if call.outlives_client else self.closed).wait(left if is_last else min(pause, left))
        return not is_last

    def _new_identity(self) -> tuple[str, int]:
        return os.urandom(16).hex(), time.time_ns() // 1_000_000 + self._clock_offset_ms
