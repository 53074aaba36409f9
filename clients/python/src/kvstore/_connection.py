"""Calls to kv.v1.Gateway: failover between the seeds, and retries that take effect once."""

import copy
import os
import time
from contextlib import suppress
from typing import TypeVar, cast

from google.protobuf.message import Message

from ._cluster import OpenSite
from ._credentials import Headers
from ._errors import InDoubtError, UnavailableError
from ._failure import Failure
from ._key_turns import KeyTurns
from ._multiplex import Response
from ._nearest import NEAR_SECONDS, find_nearer
from ._process import check_not_forked
from ._proto import kv_pb2 as pb
from ._retries import ATTEMPT_SECONDS, Retries
from ._seed import Seed
from ._sites import Sites
from ._turns import Turn
from ._waiting import Signal, run_in_thread
from ._window import Window

R = TypeVar("R", bound=Message)

_LAST_ATTEMPT_SECONDS = 0.5  # A shorter one could time out, and replace a store's definite error with doubt.

# Slow calls start a search for a nearer seed at most so often.
_SEARCH_SECONDS = 60

_OVERLOADED = "the call waited behind others: the cluster or the network is overloaded (see 'kvctl top')"

_LOCK_KINDS = (pb.MUTATION_KIND_TOUCH, pb.MUTATION_KIND_COMPARE_AND_DELETE)


class SiteChangedError(UnavailableError):
    """The connection has left the cluster that a transaction has read. Nothing was written."""


class Connection:
    def __init__(self, sites: list[OpenSite], timeout: float, *, any_site: bool) -> None:
        self.timeout = timeout
        self.closed = Signal()
        self.sites = Sites(sites, self.closed, any_site=any_site)
        self._clock_offset_ms = 0
        self._next_search = 0.0
        self._queues_by_pid: dict[int, tuple[Window, KeyTurns]] = {}

    @property
    def key_turns(self) -> KeyTurns:
        return self._queues(os.getpid())[1]

    def _queues(self, pid: int) -> tuple[Window, KeyTurns]:
        """A child process must not wait for its parent's callers."""
        if pid not in self._queues_by_pid:
            self._queues_by_pid.setdefault(pid, (Window(min(ATTEMPT_SECONDS, self.timeout / 2)), KeyTurns()))
        return self._queues_by_pid[pid]

    @property
    def seeds(self) -> list[Seed]:
        return self.sites.cluster.seeds

    @property
    def current(self) -> Seed:
        return self.sites.cluster.current

    @current.setter
    def current(self, seed: Seed) -> None:
        self.sites.cluster.current = seed

    def check_open(self) -> None:
        if self.closed.is_set:
            raise UnavailableError("the client is closed")

    def close(self) -> None:
        self.closed.set()
        self.sites.close()

    def reopened(self) -> "Connection":
        """Returns another connection to the same stores."""
        other = copy.copy(self)
        other.closed = Signal()
        other.sites = self.sites.reopened(other.closed)
        return other

    async def read(self, key: bytes) -> pb.GetResponse:
        return await self.call("Get", pb.GetRequest(key=key), pb.GetResponse)

    async def write(self, *mutations: pb.Mutation, timeout: float | None = None) -> pb.WriteResponse:
        request = pb.WriteRequest(mutations=mutations)
        urgent = len(mutations) == 1 and mutations[0].kind in _LOCK_KINDS and mutations[0].HasField("expected")
        return await self.call("Write", request, pb.WriteResponse, once=True, timeout=timeout, urgent=urgent)

    async def call(
        self,
        method: str,
        request: Message,
        result: type[R],
        *,
        once: bool = False,
        timeout: float | None = None,
        urgent: bool = False,
        moves: int | None = None,
    ) -> R:
        """An `urgent` call keeps a lock alive or ends work that has begun, and waits behind no other.

        With `moves`, it raises SiteChangedError unless the connection has left just so many clusters.
        """
        retries = Retries(self.sites, self.closed, self.timeout if timeout is None else timeout)
        body = request.SerializeToString()
        identity = self._new_identity() if once else []
        pid = os.getpid()
        in_doubt = False
        while time.monotonic() < retries.deadline and not self.closed.is_set:
            check_not_forked(pid, "call")
            # A write in doubt keeps its site and its token: elsewhere, or as another user, it would be applied again.
            if not in_doubt and not await retries.prepare():
                continue
            if not in_doubt and moves not in (None, self.sites.moves):
                raise SiteChangedError("another site has become the primary")
            outcome = await self._attempt(retries, method, body, identity, urgent=urgent or in_doubt)
            if outcome is None:
                break
            if not isinstance(outcome, Failure):
                return result.FromString(outcome) if isinstance(outcome, bytes) else cast(R, outcome)
            if outcome.kind == "wrong_value":
                raise outcome.to_error()
            if in_doubt and (outcome.is_final or outcome.kind in ("first_sent", "not_primary")):
                break
            retries.raise_if_final(outcome)
            if outcome.kind == "first_sent":
                self._clock_offset_ms = int(outcome.trailers["kv-time"]) - time.time_ns() // 1_000_000
                identity = self._new_identity()
            in_doubt |= once and outcome.kind == "in_doubt"
            await retries.pause(outcome, retries.deadline)
            left = retries.deadline - time.monotonic()
            if outcome.trailers and left < min(_LAST_ATTEMPT_SECONDS, retries.timeout / 8):
                await self.closed.wait(left)
                break
        if in_doubt:
            raise InDoubtError(f"the write may have taken effect: {retries.reasons()}")
        raise retries.to_error(f"no store served the request within {retries.timeout:g} s")

    async def delete_range(self, start: bytes, end: bytes) -> None:
        """It takes no idempotency key, so it is not retried once in doubt: a late copy could delete later writes."""
        delete = pb.Mutation(kind=pb.MUTATION_KIND_DELETE_RANGE, key=start, end_key=end, all=not start and not end)
        body = pb.WriteRequest(mutations=[delete]).SerializeToString()
        retries = Retries(self.sites, self.closed, self.timeout)
        while (left := retries.deadline - time.monotonic()) > 0 and not self.closed.is_set:
            if not await retries.prepare():
                continue
            seed = retries.cluster.current
            outcome = await seed.call("Write", body, [], retries.headers, left, left)
            if not isinstance(outcome, Failure):
                return
            outcome = retries.record(seed, outcome)
            if outcome.kind == "in_doubt":
                raise InDoubtError(f"the range may have been deleted, also in part: {retries.reasons()}")
            retries.raise_if_final(outcome)
            await retries.pause(outcome, retries.deadline)
        raise retries.to_error(f"no store served the request within {retries.timeout:g} s")

    async def _attempt(
        self, retries: Retries, method: str, body: bytes, identity: Headers, *, urgent: bool
    ) -> Response | Failure | None:
        """Waits for its turn, and records a failure. None = its turn did not come in time."""
        pid = os.getpid()
        window, turn, seconds = self._queues(pid)[0], Turn(retries.deadline, retries.timeout), None
        try:
            if not await window.enter(turn, urgent=urgent):
                retries.record_own(Failure("unavailable", _OVERLOADED))
                return None
            check_not_forked(pid, "call")
            seed = retries.cluster.current
            began = time.monotonic()
            left = retries.deadline - began
            outcome = await seed.call(method, body, identity, retries.headers, retries.silence_at(seed), left)
            seconds = None if isinstance(outcome, Failure) else time.monotonic() - began
        finally:
            window.leave(turn, seconds)
        # Under gevent, a fork copies the calls in progress.
        check_not_forked(pid, "call")
        if isinstance(outcome, Failure):
            return retries.record(seed, outcome)
        self._search_if_slow(began)
        return outcome

    def _search_if_slow(self, began: float) -> None:
        if began >= self._next_search and time.monotonic() - began > 2 * NEAR_SECONDS and len(self.seeds) > 1:
            self._next_search = began + _SEARCH_SECONDS
            with suppress(RuntimeError):  # No thread can be started.
                run_in_thread("kvstore-nearest", self._move_nearer(self.current))

    async def _move_nearer(self, slow: Seed) -> None:
        cluster = self.sites.cluster
        nearer = await find_nearer(slow, cluster.seeds)
        if cluster.current is slow:
            cluster.current = nearer

    def _new_identity(self) -> Headers:
        now_ms = time.time_ns() // 1_000_000 + self._clock_offset_ms
        return [("idempotency-key", os.urandom(16).hex()), ("kv-first-sent", str(now_ms))]
