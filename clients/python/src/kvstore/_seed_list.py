"""The seeds of a connection. gRPC keeps the first address of a name that connects, whether or not that store serves.

So after a failure, each address of the name becomes a seed of its own.
"""

import math
import socket
import time
from collections.abc import Sequence

from ._credentials import PemFiles
from ._process import process
from ._seed import Seed
from ._waiting import run_in_thread

_RESOLVE_SECONDS_MIN = 5
_MACHINES_MAX = 16


class SeedList:
    """Thread-safe without a lock: each list is replaced as a whole."""

    def __init__(self, addresses: Sequence[str], pem_files: PemFiles | None) -> None:
        self._pem_files = pem_files
        self._named = [Seed(address, pem_files) for address in addresses]
        self._machines: dict[str, list[Seed]] = {address: [] for address in addresses}
        self._resolved = dict.fromkeys(addresses, -math.inf)
        self._is_closed = False

    def all(self) -> list[Seed]:
        return [*self._named, *(seed for seeds in self._machines.values() for seed in seeds)]

    def after(self, failed: Seed) -> Seed:
        """Returns the seed to try next, and looks the failed one's name up in the background."""
        if self._begins_lookup(failed.address):
            run_in_thread("kvstore-resolve", self._resolve(failed.address))
        seeds = self.all()
        return seeds[(seeds.index(failed) + 1) % len(seeds)] if failed in seeds else seeds[0]

    async def resolve_all(self) -> None:
        """Looks the names up that were not lately. It blocks its thread."""
        for seed in self._named:
            if self._begins_lookup(seed.address):
                await self._resolve(seed.address)

    def copy(self) -> "SeedList":
        """Returns the same seeds with connections of their own."""
        other = SeedList([seed.address for seed in self._named], self._pem_files)
        for address, seeds in self._machines.items():
            other._machines[address] = [Seed(address, self._pem_files, seed.machine) for seed in seeds]
        return other

    def close(self) -> None:
        self._is_closed = True
        for seed in self.all():
            seed.close()

    def _begins_lookup(self, address: str) -> bool:
        if time.monotonic() - self._resolved[address] <= _RESOLVE_SECONDS_MIN or self._is_closed:
            return False
        self._resolved[address] = time.monotonic()
        return not _is_ip_address(address)

    async def _resolve(self, address: str) -> None:
        try:
            with process.looking_up():
                machines = _machines_of(address)
        except (OSError, UnicodeError):
            return  # The attempts on the name report it.
        known = {seed.machine: seed for seed in self._machines[address]}
        self._machines[address] = [
            known.pop(one) if one in known else Seed(address, self._pem_files, one) for one in machines
        ]
        for seed in self.all() if self._is_closed else known.values():
            seed.close()


def _is_ip_address(address: str) -> bool:
    return address.startswith("[") or address.replace(".", "").replace(":", "").isdigit()


def _machines_of(address: str) -> list[str]:
    """Empty for one machine, which may have an address of each family."""
    found = socket.getaddrinfo(address.rpartition(":")[0], None, type=socket.SOCK_STREAM)
    machines: list[str] = []
    for family in (socket.AF_INET, socket.AF_INET6):
        hosts = sorted({str(one[4][0]) for one in found if one[0] == family})
        if len(hosts) > 1:
            machines += hosts[:_MACHINES_MAX]
    return machines
