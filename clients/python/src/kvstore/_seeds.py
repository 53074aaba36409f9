"""The addresses that a client is given, and the clusters that they lead to."""

import math
import re
import ssl
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from ._credentials import Tls, TokenSource, context_of
from ._errors import InvalidRequestError
from ._failure import Failure

Token = str | Callable[[], str] | None


@dataclass(frozen=True)
class Site:
    """One site of a primary and its standbys. Without `tls` or `token` of its own, it uses those of the client."""

    seeds: str | Sequence[str]
    tls: Tls | None = None
    token: Token = field(default=None, repr=False)


Seeds = str | Sequence[str] | Sequence[Site]


@dataclass(eq=False)
class OpenSite:
    seeds: list[str]
    tls: ssl.SSLContext | None
    token: TokenSource


@dataclass(eq=False)
class Store:
    """One address of a seed, and what it has said last. It may be a load balancer's."""

    site: OpenSite
    seed: str
    family: int
    machine: Any
    cluster_id: str = ""
    is_direct: bool = False  # The seed is the address that the store advertises.
    seconds: float = math.inf  # What its response took; infinite = it is not ready.
    failure: Failure | None = None

    @property
    def host(self) -> str:
        return host_of(self.seed)


@dataclass(eq=False)
class Cluster:
    """`header` keeps any other cluster from serving a call."""

    id: str
    header: str
    stores: list[Store]
    current: Store

    def after(self, store: Store) -> Store:
        stores = self.stores
        return stores[(stores.index(store) + 1) % len(stores)] if store in stores else stores[0]

    def move_past(self, failed: Store) -> None:
        if self.current is failed:
            self.current = self.after(failed)


def host_of(seed: str) -> str:
    return seed.rpartition(":")[0].strip("[]")


def open_sites(seeds: Seeds, tls: Tls | None, token: Token) -> list[OpenSite]:
    """Plain addresses make one site."""
    if seeds is None:
        raise TypeError("seeds are addresses such as 10.0.0.1:7400, not None")
    given: list[str | Site] = (
        [Site(seeds)] if isinstance(seeds, str) else [seeds] if isinstance(seeds, Site) else [*seeds]
    )
    sites = [one for one in given if isinstance(one, Site)]
    if (plain := [one for one in given if not isinstance(one, Site)]) or not sites:
        sites.insert(0, Site(plain))
    return [_open(site, site.tls or tls, token if site.token is None else site.token) for site in sites]


def _open(site: Site, tls: Tls | None, token: Token) -> OpenSite:
    seeds = site.seeds.replace(",", " ").split() if isinstance(site.seeds, str) else list(site.seeds)
    if not seeds or not all(re.fullmatch(r"[^/\s]+:\d{1,5}", seed) for seed in seeds):
        raise InvalidRequestError(f"seeds are addresses such as 10.0.0.1:7400, not {seeds}")
    return OpenSite(seeds, None if tls is None else context_of(tls), TokenSource(token))
