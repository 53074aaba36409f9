"""Tells a slow transfer from a silent store. gRPC shows no progress of a call, so a health check runs beside it."""

import time
from contextlib import suppress

import grpc

from ._exit import outlive_exit
from ._process import process
from ._tcp import Traffic, addresses_of, traffic_to, transferring_machines
from ._waiting import run_in_thread

HEALTH_CHECK = "/grpc.health.v1.Health/Check"
SERVING = b"\x08\x01"

# An attempt with less patience has a plain deadline, because closing the channel also ends the other calls.
SILENCE_SECONDS_MIN = 1.0
_CHECK_AFTER_SECONDS = 0.4
_TICK_SECONDS = 0.1


class Watchdog:
    """Closes one channel when an attempt on it meets silence. Its thread runs only while there are attempts."""

    def __init__(self, channel: grpc.Channel, host: str, port: int) -> None:
        self._host = host
        self._port = port
        self.channel = channel
        self.heard = 0.0
        self.has_closed = False
        self._attempts: dict[object, tuple[float, float]] = {}
        self._is_running = False
        self._check: grpc.Future | None = None
        self._machines: set[bytes] = set()
        self._is_resolving = False

    @property
    def attempt_count(self) -> int:
        return len(self._attempts)

    def begin(self, silence_seconds: float) -> object:
        attempt = object()
        self._attempts[attempt] = (time.monotonic(), silence_seconds)
        if not self._is_running:
            self._is_running = True
            try:
                run_in_thread("kvstore-watchdog", self._run())
            except RuntimeError:  # The interpreter exits, or has no more threads. The call's deadline still holds.
                self._is_running = False
        return attempt

    def end(self, attempt: object) -> None:
        del self._attempts[attempt]

    async def _run(self) -> None:
        if not self._machines:
            self._start_lookup()
        with process.calling_grpc():
            while process.is_open(self.channel) and not self.has_closed:
                time.sleep(_TICK_SECONDS)
                # In this order, an attempt that begins meanwhile is either seen or starts another thread.
                if not self._attempts:
                    self._is_running = False
                if not self._attempts:
                    return
                self._look()

    def _look(self) -> None:
        waits = [(max(began, self.heard), seconds) for began, seconds in self._attempts.copy().values()]
        now = time.monotonic()
        if any(now - since >= _CHECK_AFTER_SECONDS for since, _ in waits):
            # After a pause of this process, the store still gets time to respond.
            due = max(min(since + seconds for since, seconds in waits), now + _TICK_SECONDS)
            if self._is_serving(due - now):
                self.heard = time.monotonic()
            elif self._is_overdue():
                self.has_closed = True
                self.channel.close()

    def _is_overdue(self) -> bool:
        now = time.monotonic()
        return any(now >= max(began, self.heard) + seconds for began, seconds in self._attempts.copy().values())

    def _has_transferred(self, before: dict[int, Traffic], after: dict[int, Traffic]) -> bool:
        machines = transferring_machines(before, after)
        if machines and self._machines.isdisjoint(machines):
            # The name may have a new address. The lookup gets one tick to find it.
            self._start_lookup()
            time.sleep(_TICK_SECONDS)
        # While the store's address is not known, the port alone identifies it.
        if self._machines:
            machines &= self._machines
        return bool(machines)

    def _start_lookup(self) -> None:
        if not self._is_resolving:
            self._is_resolving = True
            try:
                run_in_thread("kvstore-resolve", self._resolve())
            except RuntimeError:  # No thread is available now, so a later check tries again.
                self._is_resolving = False

    async def _resolve(self) -> None:
        """Runs in its own thread, so that an outage of DNS delays no failover."""
        with suppress(OSError, ValueError), process.looking_up():
            self._machines = addresses_of(self._host)
        self._is_resolving = False

    def _is_serving(self, seconds: float) -> bool:
        before = traffic_to(self._port)
        try:
            # It has no deadline: a call that gRPC cancels before it was written ends the whole connection.
            if self._check is None or self._check.done():
                self._check = outlive_exit(self.channel.unary_unary(HEALTH_CHECK).future(b""))
            return bytes(self._check.result(timeout=seconds)) == SERVING
        except grpc.FutureTimeoutError:
            # The check itself may wait behind a large transfer.
            return self._has_transferred(before, traffic_to(self._port))
        except (grpc.RpcError, grpc.FutureCancelledError, ValueError, RuntimeError):
            return False
