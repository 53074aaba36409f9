"""Calls to kv.v1.Gateway: failover between the seeds, and retries that take effect once."""

import copy
import os
import random
import re
import secrets
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import TypeVar

from google.protobuf.message import Message

from ._credentials import Headers, Tls, TokenSource, read_pem_files
from ._errors import AccessDeniedError, InDoubtError, InvalidRequestError, KvError, UnavailableError
from ._failure import INTERRUPTED, LOST, Failure
from ._key_turns import KeyTurns
from ._nearest import NEAR_SECONDS, find_nearer
from ._process import check_not_forked
from ._proto import kv_pb2 as pb
from ._seed import Seed
from ._seed_list import SeedList
from ._turns import Turn
from ._waiting import Signal, back_off, run_in_thread
from ._window import Window

R = TypeVar("R", bound=Message)

# An attempt ends after so much silence. Each round through the seeds allows twice as long.
_ATTEMPT_SECONDS = 2.5

# A load balancer may give each attempt to its frozen store, so a call makes many short ones there.
_LOSSY_ATTEMPT_SECONDS = 0.55
_LOSSY_ATTEMPTS_MAX = 16

_LAST_ATTEMPT_SECONDS = 0.5  # A shorter one could time out, and replace a store's definite error with doubt.

# Slow calls start a search for a nearer seed at most so often.
_SEARCH_SECONDS = 60

_OVERLOADED = "the call waited behind others: the cluster or the network is overloaded (see 'kvctl top')"

_LOCK_KINDS = (pb.MUTATION_KIND_TOUCH, pb.MUTATION_KIND_COMPARE_AND_DELETE)


class Connection:
    def __init__(self, seeds: Sequence[str], timeout: float, tls: Tls | None, token: TokenSource) -> None:
        if not seeds or not all(re.fullmatch(r"[^/\s]+:\d{1,5}", seed) for seed in seeds):
            raise InvalidRequestError(f"seeds are addresses such as 10.0.0.1:7400, not {seeds}")
        self.timeout = timeout
        self.token = token
        self.closed = Signal()
        self._seeds = SeedList(seeds, None if tls is None else read_pem_files(tls))
        self.current = self.seeds[random.randrange(len(seeds))]
        self._clock_offset_ms = 0
        self._next_search = 0.0
        self._queues_by_pid: dict[int, tuple[Window, KeyTurns]] = {}

    @property
    def key_turns(self) -> KeyTurns:
        return self._queues()[1]

    def _queues(self) -> tuple[Window, KeyTurns]:
        """A child process must not wait for its parent's callers."""
        pid = os.getpid()
        if pid not in self._queues_by_pid:
            self._queues_by_pid.setdefault(pid, (Window(min(_ATTEMPT_SECONDS, self.timeout / 2)), KeyTurns()))
        return self._queues_by_pid[pid]

    @property
    def seeds(self) -> list[Seed]:
        return self._seeds.all()

    def move_past(self, failed: Seed) -> None:
        self.current = self._seeds.after(failed)

    def check_open(self) -> None:
        if self.closed.is_set:
            raise UnavailableError("the client is closed")

    def close(self) -> None:
        self.closed.set()
        self._seeds.close()

    def reopened(self) -> "Connection":
        """Returns another connection to the same stores."""
        other = copy.copy(self)
        other.closed = Signal()
        other._seeds = self._seeds.copy()
        other.current = next((seed for seed in other.seeds if str(seed) == str(self.current)), other.seeds[0])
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
    ) -> R:
        """An `urgent` call keeps a lock alive or ends work that has begun, and waits behind no other."""
        retries = Retries(self, self.timeout if timeout is None else timeout)
        body = request.SerializeToString()
        identity = self._new_identity() if once else []
        pid = os.getpid()
        in_doubt = False
        while time.monotonic() < retries.deadline and not self.closed.is_set:
            check_not_forked(pid, "call")
            # A write in doubt keeps its token: as another user, its retry would be applied again.
            if not in_doubt:
                credentials = self.token.headers()
            window, turn, seconds = self._queues()[0], Turn(retries.deadline, retries.timeout), None
            try:
                if not await window.enter(turn, urgent=urgent or in_doubt):
                    retries.record_own(Failure("unavailable", _OVERLOADED))
                    break
                check_not_forked(pid, "call")
                seed = self.current
                began = time.monotonic()
                left = retries.deadline - began
                outcome = await seed.call(method, body, identity, credentials, retries.silence_at(seed), left)
                seconds = time.monotonic() - began if isinstance(outcome, bytes) else None
            finally:
                window.leave(turn, seconds)
            # Under gevent, a fork copies the calls in progress.
            check_not_forked(pid, "call")
            if isinstance(outcome, bytes):
                self._search_if_slow(began)
                return result.FromString(outcome)
            retries.record(seed, outcome)
            if outcome.kind == "wrong_value":
                raise outcome.to_error()
            if in_doubt and (outcome.is_final or outcome.kind == "first_sent"):
                break
            retries.raise_if_final(outcome, credentials)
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
        delete = pb.Mutation(kind=pb.MUTATION_KIND_DELETE_RANGE, key=start, end_key=end)
        body = pb.WriteRequest(mutations=[delete]).SerializeToString()
        retries = Retries(self, self.timeout)
        while (left := retries.deadline - time.monotonic()) > 0 and not self.closed.is_set:
            seed = self.current
            credentials = self.token.headers()
            outcome = await seed.call("Write", body, [], credentials, left, left)
            if isinstance(outcome, bytes):
                return
            retries.record(seed, outcome)
            if outcome.kind == "in_doubt":
                raise InDoubtError(f"the range may have been deleted, also in part: {retries.reasons()}")
            retries.raise_if_final(outcome, credentials)
            await retries.pause(outcome, retries.deadline)
        raise retries.to_error(f"no store served the request within {retries.timeout:g} s")

    def _search_if_slow(self, began: float) -> None:
        if began >= self._next_search and time.monotonic() - began > 2 * NEAR_SECONDS and len(self.seeds) > 1:
            self._next_search = began + _SEARCH_SECONDS
            with suppress(RuntimeError):  # No thread can be started.
                run_in_thread("kvstore-nearest", self._move_nearer(self.current))

    async def _move_nearer(self, slow: Seed) -> None:
        nearer = await find_nearer(slow, self.seeds)
        if self.current is slow:
            self.current = nearer

    def _new_identity(self) -> Headers:
        now_ms = time.time_ns() // 1_000_000 + self._clock_offset_ms
        return [("idempotency-key", secrets.token_hex(16)), ("kv-first-sent", str(now_ms))]


class Retries:
    """The failed attempts of a call, or of a watch since its last response."""

    def __init__(self, connection: Connection, timeout: float) -> None:
        self.timeout = timeout
        self.deadline = time.monotonic() + timeout
        self.count = 0
        self._connection = connection
        self._failures: dict[str, Failure] = {}
        self._denial: Failure | None = None

    def attempt_seconds(self) -> float:
        rounds = min(self.count // len(self._connection.seeds), 5)
        return min(self.deadline - time.monotonic(), min(_ATTEMPT_SECONDS, self.timeout / 2) * 2.0**rounds)

    def silence_at(self, seed: Seed) -> float:
        """A store that has responded with a failure may need the whole time."""
        last = self._failures.get(str(seed))
        if not seed.loses_attempts or self.count >= _LOSSY_ATTEMPTS_MAX:
            return self.attempt_seconds()
        return min(self.attempt_seconds(), _ATTEMPT_SECONDS if last and last.trailers else _LOSSY_ATTEMPT_SECONDS)

    def record_own(self, failure: Failure) -> None:
        self._failures["this client"] = failure

    def record(self, seed: Seed, failure: Failure) -> None:
        """Moves the connection to the next seed, unless the request or the client is at fault."""
        if failure is INTERRUPTED:
            self.record_own(failure)
            return
        self.count += 1
        self._failures[str(seed)] = failure
        if failure.kind == "unreachable":
            seed.reconnect()
        if failure.kind == "in_doubt" and not failure.trailers:
            for other in self._connection.seeds:
                other.reconnect_if_silent()
        if not failure.is_final:
            self._connection.move_past(seed)

    def raise_if_final(self, failure: Failure, credentials: Headers) -> None:
        """A denial is retried if the token has changed, and until the deadline while the token cannot be read."""
        if failure.is_denial and self._connection.token.may_replace(credentials):
            self._denial = failure
            if self._connection.token.problem and time.monotonic() > self.deadline:
                raise self.to_error("access is denied")
        elif failure.is_final:
            raise failure.to_error()

    async def pause(self, failure: Failure, deadline: float) -> None:
        if failure is LOST:
            return
        pushback = int(failure.trailers.get("grpc-retry-pushback-ms", 0)) / 1000
        await self._connection.closed.wait(min(pushback + back_off(self.count), deadline - time.monotonic()))

    def reasons(self) -> str:
        if self._connection.closed.is_set:
            return "the client is closed"
        reasons = [f"{address}: {failure.reason}" for address, failure in self._failures.items()]
        return "; ".join(reasons)

    def to_error(self, summary: str) -> KvError:
        if self._denial and self._connection.token.problem:
            return AccessDeniedError(f"{self._denial.reason}; {self._connection.token.problem}")
        return UnavailableError(f"{summary}: {self.reasons()}")
