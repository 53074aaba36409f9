"""Finds the seeds that are other names for the addresses that a cluster advertises."""

import socket
from collections.abc import Iterable

from ._process import process

# The address family, the IP address and the port.
_EndPoint = tuple[int, str, str]


def find_aliases(seeds: Iterable[str], advertised: set[str]) -> set[str]:
    """It blocks its thread while it resolves the names."""
    unknown = set(seeds) - advertised
    if not unknown:
        return set()
    stores = {point for address in advertised for point in _resolve(address)}
    return {seed for seed in unknown if _leads_only_to(stores, _resolve(seed))}


def _leads_only_to(stores: set[_EndPoint], seed: set[_EndPoint]) -> bool:
    """A name may stand for the stores of both sites, or also have an address of a family that no store has."""
    families = {family for family, _, _ in stores}
    comparable = {point for point in seed if point[0] in families}
    return bool(comparable) and comparable <= stores


def _resolve(address: str) -> set[_EndPoint]:
    host, _, port = address.rpartition(":")
    try:
        with process.looking_up():
            found = socket.getaddrinfo(host.strip("[]"), None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return set()
    return {(one[0], str(one[4][0]), port) for one in found}
