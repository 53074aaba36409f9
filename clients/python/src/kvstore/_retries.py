"""The attempts of one call: where the next one goes, how long it may take, and why the others have failed."""

import time
from dataclasses import replace

from ._credentials import Headers
from ._errors import AccessDeniedError, KvError, UnavailableError
from ._failure import INTERRUPTED, LOST, Failure
from ._seed import Seed
from ._sites import LOOKUP, Sites
from ._waiting import Signal, back_off

# An attempt ends after so much silence. Each round through the seeds allows twice as long.
ATTEMPT_SECONDS = 2.5

# A load balancer may give each attempt to its frozen store, so a call makes many short ones there.
_LOSSY_ATTEMPT_SECONDS = 0.55
_LOSSY_ATTEMPTS_MAX = 16

# A call that waits for a primary looks again after so long: a switchover may also be undone.
_PRIMARY_SECONDS = 0.2


class Retries:
    """Of a call, or of a watch since its last response."""

    def __init__(self, sites: Sites, closed: Signal, timeout: float) -> None:
        self.timeout = timeout
        self.deadline = time.monotonic() + timeout
        self.count = 0
        self.cluster = sites.cluster
        self.headers: Headers = []
        self._sites = sites
        self._closed = closed
        self._credentials: Headers = []
        self._failures: dict[str, Failure] = {}
        self._denial: Failure | None = None

    async def prepare(self, deadline: float | None = None) -> bool:
        """Takes the present cluster and token for the next attempt. False = no site is chosen yet: ask again."""
        if self.cluster is not self._sites.cluster:
            self.cluster = self._sites.cluster
            self.count = 0
        self._credentials = self.cluster.site.token.headers()
        self.headers = self._credentials + self.cluster.headers
        if self.cluster.id or self._sites.may_send(self._credentials):
            return self.cluster is self._sites.cluster
        await self._look_for_site(self.deadline if deadline is None else deadline)
        return False

    def continued(self) -> "Retries":
        """Returns new attempts for the same stream."""
        following = Retries(self._sites, self._closed, self.timeout)
        following.cluster, following.headers, following._credentials = self.cluster, self.headers, self._credentials
        return following

    def attempt_seconds(self) -> float:
        rounds = min(self.count // len(self.cluster.seeds), 5) if self.count else 0
        return min(self.deadline - time.monotonic(), min(ATTEMPT_SECONDS, self.timeout / 2) * 2.0**rounds)

    def silence_at(self, seed: Seed) -> float:
        """A store that has responded with a failure may need the whole time."""
        if not seed.loses_attempts or self.count >= _LOSSY_ATTEMPTS_MAX:
            return self.attempt_seconds()
        last = self._failures.get(str(seed))
        return min(self.attempt_seconds(), ATTEMPT_SECONDS if last and last.trailers else _LOSSY_ATTEMPT_SECONDS)

    def record_own(self, failure: Failure) -> None:
        self._failures["this client"] = failure

    def record(self, seed: Seed, failure: Failure) -> Failure:
        """Moves to the next seed, unless the request, the client or the site is at fault. Returns what it means."""
        if failure is INTERRUPTED:
            self.record_own(failure)
            return failure
        if "kv-not-primary" in failure.trailers and self._sites.may_move:
            failure = replace(failure, kind="not_primary")
        elif "kv-cluster" in failure.trailers and self._sites.is_replaced:
            reason = f"the cluster at {seed} was replaced: {failure.reason}; create a new client"
            failure = replace(failure, kind="replaced", reason=reason)
        self._failures[str(seed)] = failure
        self._sites.on_failure(failure)
        if failure.kind == "not_primary":
            return failure
        self.count += 1
        if failure.kind == "unreachable":
            seed.reconnect()
        if failure.kind == "in_doubt" and not failure.trailers:
            for other in self.cluster.seeds:
                other.reconnect_if_silent()
        if not failure.is_final:
            self.cluster.move_past(seed)
        return failure

    def raise_if_final(self, failure: Failure) -> None:
        """A denial is retried if the token has changed, and until the deadline while the token cannot be read."""
        token = self.cluster.site.token
        if failure.is_denial and token.may_replace(self._credentials):
            self._denial = failure
            if token.problem and time.monotonic() > self.deadline:
                raise self.to_error("access is denied")
        elif failure.is_final:
            raise failure.to_error()

    async def pause(self, failure: Failure, deadline: float) -> None:
        news = self._sites.has_news
        left = deadline - time.monotonic()
        if failure.kind == "not_primary":
            await news.wait(min(_PRIMARY_SECONDS, left) if self.cluster is self._sites.cluster else 0)
        elif failure is not LOST:
            pushback = int(failure.trailers.get("grpc-retry-pushback-ms", 0)) / 1000
            await self._closed.wait(min(pushback + back_off(self.count), left))

    def reasons(self) -> str:
        if self._closed.is_set:
            return "the client is closed"
        reasons = [f"{address}: {failure.reason}" for address, failure in self._failures.items()]
        return "; ".join(reasons)

    def to_error(self, summary: str) -> KvError:
        problem = self.cluster.site.token.problem
        if self._denial and problem:
            return AccessDeniedError(f"{self._denial.reason}; {problem}")
        return UnavailableError(f"{summary}: {self.reasons()}")

    async def _look_for_site(self, deadline: float) -> None:
        """The first response is enough for a cluster without other sites."""
        if self._sites.needs_survey:
            news = self._sites.has_news
            self._sites.on_waiting()
            self._sites.check_seeds()
            if self.cluster is self._sites.cluster:
                await news.wait(min(_PRIMARY_SECONDS, deadline - time.monotonic()))
            self._failures = {"this client": self._sites.describe()} if not self._sites.cluster.id else {}
            return
        seed = self.cluster.current
        silence = self.silence_at(seed) if time.monotonic() < self.deadline else ATTEMPT_SECONDS
        outcome = await seed.call("Routes", LOOKUP, [], self._credentials, silence, silence)
        assert isinstance(outcome, bytes | Failure)  # Only gets and writes are multiplexed.
        if failure := self._sites.take(seed, self._credentials, outcome):
            await self.pause(self.record(seed, failure), deadline)
