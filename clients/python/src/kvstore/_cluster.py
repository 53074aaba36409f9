"""The way to one cluster: its seeds, its credentials, and the header that keeps other clusters from serving a call."""

import random
import re
import weakref
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from ._credentials import Headers, Tls, TokenSource, read_pem_files
from ._errors import InvalidRequestError
from ._failure import Failure
from ._seed import Seed, Stream
from ._seed_list import SeedList
from ._site_map import Machine

_PRIMARY_HEADER = "kv-primary"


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
    is_listed: bool  # The application has given it as a Site.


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
    sites = [_open(one, tls, token, is_listed=True) for one in given if isinstance(one, Site)]
    plain = [one for one in given if not isinstance(one, Site)]
    if plain or not sites:
        sites.insert(0, _open(Site(plain), tls, token, is_listed=False))
    return sites


def _split(seeds: str) -> list[str]:
    return seeds.replace(",", " ").split()


def _open(site: Site, tls: Tls | None, token: str | Callable[[], str] | None, *, is_listed: bool) -> OpenSite:
    addresses = _split(site.seeds) if isinstance(site.seeds, str) else list(site.seeds)
    if not addresses or not all(re.fullmatch(r"[^/\s]+:\d{1,5}", seed) for seed in addresses):
        raise InvalidRequestError(f"seeds are addresses such as 10.0.0.1:7400, not {addresses}")
    tls = site.tls or tls
    seeds = SeedList(addresses, None if tls is None else read_pem_files(tls))
    return OpenSite(addresses, seeds, TokenSource(token if site.token is None else site.token), is_listed)


class Cluster:
    """Thread-safe without a lock: each attribute is replaced as a whole."""

    def __init__(self, site: OpenSite, cluster_id: int = 0) -> None:
        self.site = site
        self.id = cluster_id  # 0 = whichever responds.
        self.current = site.seeds.all()[random.randrange(len(site.addresses))]
        self.foreign = frozenset[Machine]()  # The seeds of other clusters.
        self.is_gone = False  # A new cluster without its data has all its addresses.
        self.headers: Headers = []
        self.streams = weakref.WeakSet[Stream]()

    @property
    def seeds(self) -> list[Seed]:
        seeds = self.site.seeds.all()
        return [seed for seed in seeds if self._may_use(seed)] or seeds if self.foreign else seeds

    def require(self, *, is_primary: bool) -> None:
        """With `is_primary`, the cluster also rejects reads once another site takes its place."""
        self.headers = [(_PRIMARY_HEADER if is_primary else "kv-cluster", f"{self.id:016x}")]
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


def judge(failure: Failure, sent: Headers) -> Failure:
    """For a client that asked for the primary, the rejection by a former one is not final."""
    waits = "kv-not-primary" in failure.trailers and any(name == _PRIMARY_HEADER for name, _ in sent)
    return replace(failure, kind="not_primary") if waits else failure
