"""Which cluster a connection uses. It is replaced when another site becomes the primary (Site law).

After the first response, the seeds are asked only when there is a reason. A thread does that, so no call waits for it.
"""

import copy
import logging
import math
import os
import threading
import time
import weakref
from contextlib import suppress
from dataclasses import replace

from ._cluster import Cluster, OpenSite
from ._credentials import Headers
from ._errors import InvalidRequestError
from ._failure import NO_GATEWAY, Failure
from ._proto import kv_pb2 as pb
from ._seed import Seed
from ._site_map import Report, SiteMap
from ._waiting import Signal, run_in_thread

LOOKUP = pb.RoutesRequest(stores_only=True, from_store=True).SerializeToString()

_ASK_SECONDS = 1

# Between two surveys: while calls wait for a primary, while stores do not respond, while another site may take over,
# and while a seed has not told its cluster.
_WAITING_SECONDS = 0.1
_OUTAGE_SECONDS = 0.5
_RIVAL_SECONDS = 2
_UNKNOWN_SECONDS = 10

_log = logging.getLogger("kvstore")


class Sites:
    def __init__(self, sites: list[OpenSite], closed: Signal, *, any_site: bool) -> None:
        self.cluster = Cluster(sites[0])
        self.moves = 0  # How often the connection has left a cluster.
        self.has_news = Signal()  # Is set and replaced after each decision.
        self._sites = sites
        self._closed = closed
        self._map = SiteMap(
            [seed for site in sites for seed in site.addresses],
            has_several_sites=len(sites) > 1,
            any_site=any_site,
        )
        self._is_denied = False
        self._silences: dict[str, str] = {}
        self._mute: dict[Seed, tuple[Headers, float]] = {}
        self._locks_by_pid: dict[int, threading.RLock] = {}
        self._pause = math.inf  # The next survey begins so long after the last has ended.
        self._surveyed = -math.inf
        self._surveyor_pid = 0
        self._wake = Signal()

    @property
    def needs_survey(self) -> bool:
        """Whether one more response cannot decide it."""
        return self._map.has_several_sites or bool(self._map.reports) or self._may_be_known_elsewhere

    @property
    def may_move(self) -> bool:
        """Whether a call that a site rejects as no primary should wait for another."""
        with self._lock():
            return self._map.may_move

    @property
    def is_replaced(self) -> bool:
        """Whether a new cluster has taken the addresses of the client's."""
        with self._lock():
            return self._map.is_replaced

    @property
    def _may_be_known_elsewhere(self) -> bool:
        """A seed has denied the client, whose user may exist only at the site of another seed."""
        return self._is_denied and len(self._sites[0].addresses) > 1 and not self._map.is_surveyed

    def may_send(self, credentials: Headers) -> bool:
        """A store that does not tell its cluster gets the call as it is, which then reports the true cause."""
        if self.cluster.id:
            return True
        denied, until = self._mute.get(self.cluster.current, ([], 0.0))
        may_find_site = bool(self._map.reports) or self._may_be_known_elsewhere
        return denied == credentials and time.monotonic() < until and not may_find_site

    def describe(self) -> Failure:
        """Why no site is chosen."""
        with self._lock():
            facts = [*map(str, self._map.reports.values()), *map(": ".join, self._silences.items())]
        advice = "To use a site that is no primary, pass its seeds and any_site=True"
        return Failure("unavailable", f"no site is known to be the primary: {'; '.join(facts)}. {advice}")

    def check_seeds(self) -> None:
        """Raises if the seeds lead to clusters that exclude each other."""
        with self._lock():
            if conflict := self._map.find_conflict():
                raise InvalidRequestError(conflict)

    def take(self, seed: Seed, credentials: Headers, outcome: bytes | Failure) -> Failure | None:
        """Takes the outcome of a lookup. Returns its failure, if that is worth another attempt."""
        routes = pb.RoutesResponse.FromString(outcome) if isinstance(outcome, bytes) else pb.RoutesResponse()
        failure = outcome if isinstance(outcome, Failure) else None
        if routes.region_error.WhichOneof("kind") in ("not_ready", "server_is_busy"):
            failure = Failure("unavailable", routes.region_error.message)
        with self._lock():
            if routes.cluster_id and not routes.HasField("region_error"):
                self._silences.pop(str(seed), None)
                self._map.add((seed.address, seed.machine), routes)
                self._decide()
                return None
            self._silences[str(seed)] = failure.reason if failure else routes.region_error.message
            if failure is None or failure.is_final or failure is NO_GATEWAY:
                self._is_denied = self._is_denied or (failure is not None and failure.kind == "unauthenticated")
                self._mute[seed] = (credentials, time.monotonic() + _UNKNOWN_SECONDS)
                return None
        return failure

    def finished_moves(self) -> int:
        """Waits for a move in progress, so that no later call goes to a cluster that this count has left."""
        with self._lock():
            return self.moves

    def on_waiting(self) -> None:
        self._want(_OUTAGE_SECONDS)

    def on_failure(self, failure: Failure) -> None:
        if failure.kind == "not_primary" or "kv-cluster" in failure.trailers:
            self._want(_WAITING_SECONDS)
        elif failure.kind in ("unreachable", "in_doubt", "unavailable") and self.cluster.id:
            with self._lock():
                if self._map.may_have_other_seeds:
                    self._want(_OUTAGE_SECONDS)

    def close(self) -> None:
        self._wake.set()
        for site in self._sites:
            site.seeds.close()

    def reopened(self, closed: Signal) -> "Sites":
        """Returns the same sites and the same choice, with connections of their own."""
        sites = [replace(site, seeds=site.seeds.copy()) for site in self._sites]
        other = Sites(sites, closed, any_site=self._map.any_site)
        with self._lock():
            other._map = copy.deepcopy(self._map)
            other.moves = self.moves
            used = self.cluster
        other.cluster = Cluster(other._sites[self._sites.index(used.site)], used.id)
        other.cluster.foreign, other.cluster.headers = used.foreign, used.headers
        seeds = other.cluster.seeds
        other.cluster.current = next((seed for seed in seeds if str(seed) == str(used.current)), seeds[0])
        return other

    def _lock(self) -> threading.RLock:
        """A child process must not wait for its parent's threads."""
        return self._locks_by_pid.setdefault(os.getpid(), threading.RLock())

    def _decide(self) -> None:
        if chosen := self._map.choose():
            self._use(chosen)
        if self._map.may_have_rival:
            self._want(_RIVAL_SECONDS)
        elif self._map.current and self._has_silent_seed():
            self._want(_UNKNOWN_SECONDS)
        news, self.has_news = self.has_news, Signal()
        news.set()

    def _has_silent_seed(self) -> bool:
        """Whether a seed that may be another site's has not told its cluster."""
        heard = {address for address, _ in self._map.by_machine}
        return self._map.may_move and not heard.issuperset(self._sites[0].addresses)

    def _use(self, chosen: Report) -> None:
        before = cluster = self.cluster
        machines = self._map.by_machine
        if chosen.cluster_id != before.id:
            own = {address for (address, _), report in machines.items() if report is chosen}
            cluster = Cluster(next(site for site in self._sites if own.intersection(site.addresses)), chosen.cluster_id)
            cluster.current = before.current if cluster.site is before.site else cluster.current
        cluster.foreign = frozenset(machine for machine, report in machines.items() if report is not chosen)
        cluster.require(any_site=self._map.any_site)
        if before.id not in (0, cluster.id):
            _log.warning("cluster %016x has taken the place of cluster %016x", cluster.id, before.id)
            self.moves += 1
        self.cluster = cluster
        for stream in [] if cluster is before else list(before.streams):
            stream.close()

    def _want(self, pause: float) -> None:
        with self._lock():
            if pause < self._pause:
                self._pause = pause
                self._wake.set()
            if self._surveyor_pid != os.getpid() and not self._closed.is_set:
                with suppress(RuntimeError):  # No thread can be started.
                    run_in_thread("kvstore-sites", _keep_surveying(weakref.ref(self), os.getpid()))
                    self._surveyor_pid = os.getpid()

    async def _survey_if_due(self) -> tuple[Signal, float] | None:
        """Returns how long to wait for the next survey, and what ends that wait; None = none is wanted."""
        with self._lock():
            if self._closed.is_set or self._pause == math.inf:
                self._surveyor_pid = 0
                return None
            self._wake = Signal()
            if (left := self._surveyed + self._pause - time.monotonic()) > 0:
                return self._wake, left
            self._pause = math.inf
        await self._survey()
        return self._wake, 0

    async def _survey(self) -> None:
        asked = []
        for site in self._sites:
            await site.seeds.resolve_all()
            for seed in site.seeds.all():
                asked.append(Signal())
                try:
                    run_in_thread("kvstore-site", self._ask(site, seed, asked[-1]))
                except RuntimeError:  # No thread can be started.
                    await self._ask(site, seed, asked[-1])
        for done in asked:
            await done.wait()
        with self._lock():
            self._surveyed = time.monotonic()
            self._map.is_surveyed = True
            if not self._map.reports and (mute := next(iter(self._mute), None)):
                self.cluster = Cluster(next(site for site in self._sites if mute.address in site.addresses))
                self.cluster.current = mute
            self._decide()

    async def _ask(self, site: OpenSite, seed: Seed, done: Signal) -> None:
        try:
            credentials = site.token.headers()
            self.take(seed, credentials, await seed.ask_routes(LOOKUP, credentials, _ASK_SECONDS))
        except Exception as error:
            self._silences[str(seed)] = f"{type(error).__name__}: {error}"
        finally:
            done.set()


async def _keep_surveying(sites: "weakref.ref[Sites]", pid: int) -> None:
    """While it waits, it does not keep a forgotten client alive. Under gevent, a fork copies it."""
    while pid == os.getpid() and (alive := sites()) is not None:
        wait = await alive._survey_if_due()
        del alive
        if wait is None:
            return
        await wait[0].wait(wait[1])
