"""The choice of a site from what the seeds have said (Site law). Pure, and not thread-safe.

Invariant: within a pair of sites, the term of the chosen primary never falls.
"""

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
    def is_fresh(self) -> bool:
        """Its mode has never changed, so it has never been a standby, and has no write of another cluster."""
        return self.mode is None or self.mode.epoch == 0

    def add(self, routes: pb.RoutesResponse) -> None:
        self.stores.update(store.client_address for store in routes.stores)
        self.partners.update(routes.site.partner_ids)
        if routes.HasField("site") and (self.mode is None or routes.site.mode.epoch > self.mode.epoch):
            self.mode = routes.site.mode

    def yields_to(self, other: "Report") -> bool:
        return self.mode is not None and not self.is_primary and self.mode.primary_cluster_id == other.cluster_id

    def is_paired_with(self, other: "Report") -> bool:
        return any(one.yields_to(two) or two.cluster_id in one.partners for one, two in ((self, other), (other, self)))

    def __str__(self) -> str:
        return f"cluster {self.cluster_id:016x} {f'is {self.role}' if self.role else 'accepts writes'}"


class SiteMap:
    def __init__(self, seeds: Sequence[str], *, has_several_sites: bool, has_one_site: bool) -> None:
        self._has_one_site = has_one_site  # The application has said so: a silent seed is not another site's.
        self.has_several_sites = has_several_sites  # The application has said so, whatever the seeds say.
        self.is_surveyed = False  # Every seed has had its chance to respond.
        self.current: Report | None = None
        self.reports: dict[int, Report] = {}
        self.by_machine: dict[Machine, Report] = {}  # The last response counts, also while the machine is silent.
        self._seeds = seeds
        self._term = 0

    @property
    def may_have_rival(self) -> bool:
        """Whether a seed may lead to a site that can take over, even while the present one still works."""
        own = self.current
        return own is not None and not self.has_all_seeds(own) and (not own.is_alone or len(self._family_of(own)) > 1)

    @property
    def may_have_other_seeds(self) -> bool:
        """Whether asking the seeds can reveal another cluster."""
        own = self.current
        return self.has_several_sites or own is None or not own.stores.issuperset(self._seeds) or len(self.reports) > 1

    def add(self, machine: Machine, routes: pb.RoutesResponse) -> None:
        is_new = routes.cluster_id not in self.reports
        report = self.reports.setdefault(routes.cluster_id, Report(routes.cluster_id))
        report.add(routes)
        if is_new:
            self.by_machine = {one: old for one, old in self.by_machine.items() if one[0] not in report.stores}
        self.by_machine[machine] = report

    def has_all_seeds(self, cluster: Report) -> bool:
        """A silent seed may be the primary's, unless the cluster advertises that address."""
        return not self.has_several_sites and all(
            all(report is cluster for report in self._reports_of(seed))
            and (self._has_one_site or seed in cluster.stores or (self.is_surveyed and bool(self._reports_of(seed))))
            for seed in self._seeds
        )

    def choose(self) -> Report | None:
        """None = no site can be used now, or the present one stays as it is."""
        own = self.current
        only = next(filter(self.has_all_seeds, self.reports.values()), None)
        chosen: Report | None
        if only is not None and (own is None or only is own or only not in self._family_of(own)):
            # A cluster that was created in the place of another starts its own order.
            self._term = self._term if only is own else 0
            chosen = only
        else:
            chosen = self._find_first_primary() if own is None else self._find_primary_after(own)
        if chosen is not None:
            self.current = chosen
            self._term = max(self._term, chosen.term) if chosen.is_primary else self._term
        return chosen

    def are_paired(self, cluster: Report, other_id: int) -> bool:
        return self.reports[other_id] in self._family_of(cluster)

    def _reports_of(self, seed: str) -> list[Report]:
        return [report for (address, _), report in self.by_machine.items() if address == seed]

    def _find_first_primary(self) -> Report | None:
        reports = [report for seed in self._seeds for report in self._reports_of(seed)]
        if not self.is_surveyed:
            is_alone = not self.has_several_sites and len(self.reports) == 1 and reports[0].is_alone
            return reports[0] if is_alone else None
        # A store without a mode may be a standby's.
        first = min((one for one in reports if one.is_primary), key=lambda one: one.mode is None, default=None)
        if first is None:
            return None
        primaries = [report for report in self._family_of(first) if report.is_primary]
        newest = max(primaries, key=lambda report: report.term)
        is_tied = any(one is not newest and one.mode is not None and one.term == newest.term for one in primaries)
        return None if is_tied else newest

    def _find_primary_after(self, own: Report) -> Report | None:
        """A promotion by kvctl 0.6.0 raises no term, so there the former primary has to name its successor."""

        def may_follow(other: Report) -> bool:
            is_named = other.term == self._term and other.mode is not None and own.yields_to(other)
            return other.is_primary and (other is own or other.term > self._term or is_named)

        return max(filter(may_follow, self._family_of(own)), key=lambda report: report.term, default=None)

    def _family_of(self, cluster: Report) -> list[Report]:
        """The cluster itself, and then all that are paired with it, also through others."""
        family = [cluster]
        for member in family:
            family += [other for other in self.reports.values() if other not in family and member.is_paired_with(other)]
        return family
