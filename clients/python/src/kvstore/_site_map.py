"""The choice of a site from what the seeds have said (Site law). Pure, and not thread-safe.

The stores of a site that is no primary reject keys themselves, so no choice here can show their data.

Invariant: within a pair of sites, the term of the chosen primary never falls.
"""

import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass, field

from ._proto import common_pb2 as common
from ._proto import kv_pb2 as pb

_TERM_SHIFT = 32
_DETACHED_BIT = 1 << 31
_ROLES = {common.WRITE_MODE_KIND_STANDBY: "a standby", common.WRITE_MODE_KIND_DEMOTED: "a former primary"}

# A seed's address, and one of the IP addresses that its name stands for.
Machine = tuple[str, str | None]


@dataclass(eq=False)
class Report:
    """What the stores of one cluster have said about it."""

    cluster_id: int
    mode: common.WriteMode | None = None  # The newest. None = no store has told one, which counts as writable.
    partners: set[int] = field(default_factory=set)
    stores: set[str] = field(default_factory=set)

    @property
    def role(self) -> str | None:
        """None = it is a primary."""
        if self.mode is None:
            return None
        return _ROLES.get(self.mode.kind, "a detached copy" if self.mode.epoch & _DETACHED_BIT else None)

    @property
    def is_primary(self) -> bool:
        return self.role is None

    @property
    def term(self) -> int:
        return self.mode.epoch >> _TERM_SHIFT if self.mode else 0

    @property
    def is_alone(self) -> bool:
        """No other cluster can have taken its place."""
        return self.is_primary and not self.partners

    @property
    def named_ids(self) -> set[int]:
        """Its own id, and those of the sites that it names."""
        successor = self.mode.primary_cluster_id if self.mode and not self.is_primary else 0
        return {self.cluster_id, successor, *self.partners} - {0}

    def add(self, routes: pb.RoutesResponse) -> None:
        self.stores.update(store.client_address for store in routes.stores)
        self.partners.update(routes.site.partner_ids)
        if routes.HasField("site") and (self.mode is None or routes.site.mode.epoch > self.mode.epoch):
            self.mode = routes.site.mode

    def is_paired_with(self, other: "Report") -> bool:
        """Whether one names the other, or both name a third, as two standbys of one primary do."""
        return not self.named_ids.isdisjoint(other.named_ids)

    def __str__(self) -> str:
        return f"cluster {self.cluster_id:016x} {f'is {self.role}' if self.role else 'accepts writes'}"


class SiteMap:
    def __init__(self, seeds: Sequence[str], *, has_several_sites: bool, any_site: bool) -> None:
        self.any_site = any_site  # The application accepts a site in any role, and follows no promotion.
        self.has_several_sites = has_several_sites  # The application has said so, whatever the seeds say.
        self.is_surveyed = False  # Every seed has had its chance to respond.
        self.current: Report | None = None
        self.reports: dict[int, Report] = {}
        self.by_machine: dict[Machine, Report] = {}  # The last response counts, also while the machine is silent.
        self._seeds = seeds
        self._term = 0

    @property
    def may_have_other_seeds(self) -> bool:
        """Whether asking the seeds can reveal another cluster."""
        return self.current is None or self._may_lead_beyond(self.current)

    @property
    def may_move(self) -> bool:
        """Whether the client would follow another site, and a seed may lead to one."""
        return not self.any_site and self.may_have_other_seeds

    @property
    def may_have_rival(self) -> bool:
        """Whether a seed may lead to a site that can take over, even while the present one still works."""
        own = self.current
        if own is None or not self.may_move:
            return False
        return self.has_several_sites or not own.is_alone or len(self._family_of(own)) > 1

    @property
    def is_replaced(self) -> bool:
        """Whether every seed leads to a cluster that is unrelated to the chosen one."""
        reached = self._reached()
        if self.current is None or any(report in reached for report in self._family_of(self.current)):
            return False
        return all(self._reports_of(seed) or any(seed in one.stores for one in reached) for seed in self._seeds)

    def add(self, machine: Machine, routes: pb.RoutesResponse) -> None:
        is_new = routes.cluster_id not in self.reports
        report = self.reports.setdefault(routes.cluster_id, Report(routes.cluster_id))
        report.add(routes)
        if is_new:
            self.by_machine = {one: old for one, old in self.by_machine.items() if one[0] not in report.stores}
        self.by_machine[machine] = report

    def choose(self) -> Report | None:
        """None = no site can be used now, or the present one stays as it is."""
        own = self.current
        if own is not None and self.any_site:
            return own
        chosen = self._find_first() if own is None else self._find_primary_after(own)
        if chosen is not None:
            self.current = chosen
            self._term = max(self._term, chosen.term) if chosen.is_primary else self._term
        return chosen

    def find_conflict(self) -> str | None:
        """Why the seeds allow no first choice; None = they do not contradict each other."""
        reached = self._reached()
        if self.current is not None or not self.is_surveyed or not reached:
            return None
        first = reached[0]
        allowed = [first] if self.any_site else self._family_of(first)
        other = next((report for report in reached if report not in allowed), None)
        if other is None:
            return None
        both = (
            f"{self._seed_of(first)} leads to cluster {first.cluster_id:016x}, "
            f"and {self._seed_of(other)} to cluster {other.cluster_id:016x}"
        )
        if self.any_site:
            return f"the seeds lead to several clusters: {both}. To use any site, give the seeds of only one"
        advice = "Give the seeds of one cluster, or of a primary and its standbys"
        return f"the seeds lead to unrelated clusters: {both}. {advice}"

    def _reports_of(self, seed: str) -> list[Report]:
        return [report for (address, _), report in self.by_machine.items() if address == seed]

    def _reached(self) -> list[Report]:
        """The clusters that the seeds have led to last, in the order of the seeds."""
        return [report for seed in self._seeds for report in self._reports_of(seed)]

    def _seed_of(self, cluster: Report) -> str:
        return next(seed for seed in self._seeds if cluster in self._reports_of(seed))

    def _may_lead_beyond(self, cluster: Report) -> bool:
        return self.has_several_sites or len(self.reports) > 1 or not cluster.stores.issuperset(self._seeds)

    def _needs_survey(self, cluster: Report) -> bool:
        """Whether the first response leaves a seed that may lead elsewhere."""
        # A name may stand for several machines. One IP address may be a load balancer's, which matters only to a pair.
        is_only_machine = len(self._seeds) == 1 and _has_ip_address(self._seeds[0])
        return self._may_lead_beyond(cluster) and not (is_only_machine and (self.any_site or cluster.is_alone))

    def _find_first(self) -> Report | None:
        reports = self._reached()
        if not reports:
            return None
        if len(self.reports) == 1 and not self._needs_survey(reports[0]):
            return reports[0]
        if not self.is_surveyed or self.find_conflict():
            return None
        return reports[0] if self.any_site else self._find_first_primary(reports)

    def _find_first_primary(self, reports: list[Report]) -> Report | None:
        # A store without a mode may be a standby's.
        first = min((one for one in reports if one.is_primary), key=lambda one: one.mode is None, default=None)
        if first is None:
            return None
        primaries = [report for report in self._family_of(first) if report.is_primary]
        newest = max(primaries, key=lambda report: report.term)
        is_tied = any(one is not newest and one.mode is not None and one.term == newest.term for one in primaries)
        return None if is_tied else newest

    def _find_primary_after(self, own: Report) -> Report | None:
        primaries = [one for one in self._family_of(own) if one.is_primary and (one is own or one.term > self._term)]
        return max(primaries, key=lambda report: report.term, default=None)

    def _family_of(self, cluster: Report) -> list[Report]:
        """The cluster itself, and then all that are paired with it, also through others."""
        family = [cluster]
        for member in family:
            family += [other for other in self.reports.values() if other not in family and member.is_paired_with(other)]
        return family


def _has_ip_address(seed: str) -> bool:
    try:
        ipaddress.ip_address(seed.rpartition(":")[0].strip("[]"))
    except ValueError:
        return False
    return True
