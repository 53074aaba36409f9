"""What Linux knows of this process's connections. gRPC hides its sockets, so they are found by address."""

import ctypes
import ipaddress
import os
import socket
import struct
import sys
from collections import Counter
from contextlib import suppress
from typing import NamedTuple

# Of struct tcp_info: the unacknowledged segments, and the bytes acknowledged and received.
_TCP_INFO = struct.Struct("24xI92xQQ")
_TCP_INFO_OPTION = 11
_ADDRESS_BYTES = 28

# The kernel of a frozen store still acknowledges small requests.
TRANSFER_BYTES_MIN = 8_192


class Traffic(NamedTuple):
    machine: bytes
    moved_bytes: int
    is_waiting: bool


def addresses_of(host: str) -> set[bytes]:
    with suppress(ValueError):
        return {ipaddress.ip_address(host).packed}
    return {ipaddress.ip_address(one[4][0]).packed for one in socket.getaddrinfo(host, None)}


def traffic_to(port: int) -> dict[int, Traffic]:
    """By file descriptor. It is empty on other systems."""
    found: dict[int, Traffic] = {}
    with suppress(OSError, ValueError):
        descriptors = [int(name) for name in os.listdir("/proc/self/fd")]
        libc = ctypes.CDLL(None)
        machines = {one: machine for one in descriptors if (machine := _machine_of(libc, one, port))}
        found = {one: _traffic_of(libc, one, machine) for one, machine in machines.items()}
    return found


def moved_bytes(before: dict[int, Traffic], after: dict[int, Traffic]) -> Counter[bytes]:
    """By machine. Other clients of this process may use the same address, so one stuck connection outweighs others."""
    moved = [(after[one], after[one].moved_bytes - before[one].moved_bytes) for one in before.keys() & after.keys()]
    stuck = {traffic.machine for traffic, count in moved if count == 0 and traffic.is_waiting}
    totals = Counter[bytes]()
    for traffic, count in moved:
        if count > 0 and traffic.machine not in stuck:
            totals[traffic.machine] += count
    return totals


def _machine_of(libc: ctypes.CDLL, descriptor: int, port: int) -> bytes | None:
    """A socket object would change the blocking mode of a descriptor that others own."""
    peer = ctypes.create_string_buffer(_ADDRESS_BYTES)
    libc.getpeername(descriptor, peer, ctypes.byref(ctypes.c_uint(len(peer))))
    if int.from_bytes(peer.raw[2:4], "big") != port:
        return None
    if int.from_bytes(peer.raw[:2], sys.byteorder) == socket.AF_INET:
        return peer.raw[4:8]
    address = ipaddress.IPv6Address(peer.raw[8:24])
    return (address.ipv4_mapped or address).packed


def _traffic_of(libc: ctypes.CDLL, descriptor: int, machine: bytes) -> Traffic:
    info = ctypes.create_string_buffer(_TCP_INFO.size)
    libc.getsockopt(descriptor, socket.IPPROTO_TCP, _TCP_INFO_OPTION, info, ctypes.byref(ctypes.c_uint(len(info))))
    unacknowledged, acknowledged, received = _TCP_INFO.unpack(info.raw)
    return Traffic(machine, acknowledged + received, is_waiting=unacknowledged > 0)
