"""Delays all TCP on loopback, in a network namespace of its own. It needs root, iproute2 and /dev/net/tun."""

import ctypes
import fcntl
import multiprocessing
import os
import select
import struct
import subprocess
import time
from collections import deque
from pathlib import Path

from clusters import BenchError

_CLONE_NEWNET = 0x40000000
_TUNSETIFF = 0x400454CA
_IFF_TUN_WITHOUT_HEADER = 0x1001

# What a process sends leaves through the device. What comes back from the device is delivered.
_ROUTES = """
link set lo up
link set delay mtu {packet_bytes} txqueuelen 10000 up
route add 127.0.0.1 dev delay src 127.0.0.1 table 7
rule add priority 2 lookup local
rule add priority 1 iif lo lookup 7
rule del priority 0
"""


class DelayedLoopback:
    """Moves this process into the namespace. Its children follow, and the namespace ends with them."""

    def __init__(self, packet_bytes: int = 1_500) -> None:
        """Larger packets take the relay less CPU time, so that it does not limit a bulk transfer."""
        self._packet_bytes = packet_bytes
        if ctypes.CDLL(None).unshare(_CLONE_NEWNET) != 0:
            raise BenchError("cannot create a network namespace; run this as root")
        self._device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self._device, _TUNSETIFF, struct.pack("16sH22x", b"delay", _IFF_TUN_WITHOUT_HEADER))
        for name, value in ("route_localnet", "1"), ("accept_local", "1"), ("rp_filter", "0"):
            for device in "all", "delay":
                Path(f"/proc/sys/net/ipv4/conf/{device}/{name}").write_text(value)
        subprocess.run(["ip", "-batch", "-"], input=_ROUTES.format(packet_bytes=packet_bytes), text=True, check=True)
        self._one_way_seconds = multiprocessing.RawValue(ctypes.c_double, 0.0)
        multiprocessing.get_context("fork").Process(target=self._relay, daemon=True).start()

    def set_round_trip(self, ms: float) -> None:
        self._one_way_seconds.value = ms / 2_000

    def _relay(self) -> None:
        packets = deque[tuple[float, bytes]]()
        while True:
            wait = max(0.0, packets[0][0] - time.monotonic()) if packets else None
            if select.select([self._device], [], [], wait)[0]:
                packet = os.read(self._device, self._packet_bytes)
                packets.append((time.monotonic() + self._one_way_seconds.value, packet))
            if packets and packets[0][0] <= time.monotonic():
                os.write(self._device, packets.popleft()[1])
