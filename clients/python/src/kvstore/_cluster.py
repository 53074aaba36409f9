"""The way to one cluster: its seeds, its credentials, and the header that keeps other clusters from serving a call."""

import random
import re
import weakref
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from ._credentials import Headers, Tls, TokenSource, read_pem_files
from ._errors import InvalidRequestError
from ._seed import Seed, Stream
from ._seed_list import SeedList
from ._site_map import Machine


@dataclass(frozen=True)
class Site:
    """One site of a primary and its standbys. Without `tls` or `token` of its own, it uses those of the client."""

    seeds: str | Sequence[str]
    tls: Tls | None = None
    token: str | Callable[[], str] | None = field(default=None, repr=False)


@dataclass(frozen=True)
class OpenSite:
    addresses: list[str]
    seeds: SeedList
    token: TokenSource


def open_sites(
    seeds: str | Sequence[str] | Sequence[Site], tls: Tls | None, token: str | Callable[[], str] | None
) -> list[OpenSite]:
    """Plain addresses make one site."""
    if seeds is None:
        raise TypeError("seeds are addresses such as 10.0.0.1:7400, not None")
    given: Sequence[str | Site]
    if isinstance(seeds, str):
        given = _split(seeds)
    elif isinstance(seeds, Site):
        given = [seeds]
    else:
        given = list(seeds)
    sites = [_open(one, tls, token) for one in given if isinstance(one, Site)]
    plain = [one for one in given if not isinstance(one, Site)]
    if plain or not sites:
        sites.insert(0, _open(Site(plain), tls, token))
    return sites


def _split(seeds: str) -> list[str]:
    return seeds.replace(",", " ").split()


def _open(site: Site, tls: Tls | None, token: str | Callable[[], str] | None) -> OpenSite:
    addresses = _split(site.seeds) if isinstance(site.seeds, str) else list(site.seeds)
    if not addresses or not all(re.fullmatch(r"[^/\s]+:\d{1,5}", seed) for seed in addresses):
        raise InvalidRequestError(f"seeds are addresses such as 10.0.0.1:7400, not {addresses}")
    tls = site.tls or tls
    seeds = SeedList(addresses, None if tls is None else read_pem_files(tls))
    return OpenSite(addresses, seeds, TokenSource(token if site.token is None else site.token))


class Cluster:
    """Thread-safe without a lock: each attribute is replaced as a whole."""

    def __init__(self, site: OpenSite, cluster_id: int = 0) -> None:
        self.site = site
        self.id = cluster_id  # 0 = whichever responds.
        self.current = site.seeds.all()[random.randrange(len(site.addresses))]
        self.foreign = frozenset[Machine]()  # The seeds of other clusters.
        self.headers: Headers = []
        self.streams = weakref.WeakSet[Stream]()

    @property
    def seeds(self) -> list[Seed]:
        seeds = self.site.seeds.all()
        return [seed for seed in seeds if self._may_use(seed)] or seeds if self.foreign else seeds

    def require(self, *, any_site: bool) -> None:
        """Without `any_site`, the cluster rejects all calls once another site takes its place."""
        own = f"{self.id:016x}"
        self.headers = [("kv-cluster", own), ("kv-any-site", "true")] if any_site else [("kv-primary", own)]
        if not self._may_use(self.current):
            self.current = random.choice(self.seeds)

    def move_past(self, failed: Seed) -> None:
        following = self.site.seeds.after(failed)
        for _ in self.site.seeds.all():
            if self._may_use(following):
                break
            following = self.site.seeds.after(following)
        self.current = following

    def _may_use(self, seed: Seed) -> bool:
        return (seed.address, seed.machine) not in self.foreign
