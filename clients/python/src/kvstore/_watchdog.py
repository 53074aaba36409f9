"""Tells a slow transfer from a silent store. gRPC shows no progress of a call, so the connection is observed.

A prompt response to another call says nothing about an attempt: behind a load balancer it comes from another store. An
attempt's timer restarts only on a sign that the connection is congested, so that the attempt may be queued on it.
"""

import random
import time
from collections import Counter, deque
from collections.abc import Callable
from contextlib import suppress

import grpc

from ._exit import outlive_exit
from ._linger import Linger
from ._process import process
from ._tcp import TRANSFER_BYTES_MIN, Traffic, addresses_of, moved_bytes, traffic_to
from ._waiting import run_in_thread

HEALTH_CHECK = "/grpc.health.v1.Health/Check"
SERVING = b"\x08\x01"

# An attempt with less patience has a plain deadline, because closing the channel also ends the other calls.
SILENCE_SECONDS_MIN = 1.0

_SLOW_SECONDS = 0.4
_TICK_SECONDS = 0.1
_OPEN_CHECKS_MAX = 16
_HEADER_BYTES = 400

# By host and port: the size of all messages that the clients of this process have handed to gRPC or got from it.
_message_bytes = Counter[tuple[str, int]]()


def count_message(address: tuple[str, int], size: int) -> None:
    _message_bytes[address] += size + _HEADER_BYTES


class Attempt:
    __slots__ = ("began", "cancel", "is_lost", "seconds", "since")

    def __init__(self, seconds: float) -> None:
        self.began = self.since = time.monotonic()
        self.seconds = seconds
        self.cancel: Callable[[], object] | None = None  # None = it blocks in gRPC, and ends only with its channel.
        self.is_lost = False  # It got no response, although others did.


class Watchdog:
    """Ends the silent attempts of one channel. Its thread runs only while there are attempts."""

    def __init__(
        self, channel: grpc.Channel, address: tuple[str, int], on_silence: Callable[[grpc.Channel], None]
    ) -> None:
        self.channel = channel
        self.heard = 0.0
        self.has_closed = False
        self.linger = Linger()
        self._address = address
        self._on_silence = on_silence
        self._attempts: dict[Attempt, None] = {}
        self._is_running = False
        self._checks = deque[grpc.Future]()
        self._next_check = 0.0
        self._traffic: tuple[dict[int, Traffic], int] | None = None
        self._machines: set[bytes] = set()
        self._is_resolving = False
        # For each slow response since the last tick: the attempts that began after this time may wait behind it.
        self._slow_since = deque[float]()

    @property
    def attempt_count(self) -> int:
        return len(self._attempts)

    def has_only(self, attempt: Attempt) -> bool:
        return len(self._attempts) == 1 and attempt in self._attempts

    def begin(self, silence_seconds: float) -> Attempt:
        attempt = Attempt(silence_seconds)
        self._attempts[attempt] = None
        if not self._is_running:
            self._is_running = True
            try:
                run_in_thread("kvstore-watchdog", self._run())
            except RuntimeError:  # The interpreter exits, or has no more threads. The call's deadline still holds.
                self._is_running = False
        return attempt

    def end(self, attempt: Attempt) -> None:
        del self._attempts[attempt]

    def on_response(self, attempt: Attempt) -> None:
        self.heard = time.monotonic()
        if self.heard - attempt.began >= _SLOW_SECONDS and self._attempts:
            self._slow_since.append(attempt.began)

    async def _run(self) -> None:
        if not self._machines:
            self._start_lookup()
        self._traffic = None
        with process.calling_grpc():
            while process.is_open(self.channel) and not self.has_closed:
                # An attempt is judged a tick late. So after a pause of this process, the store gets time to respond.
                slept = time.monotonic()
                time.sleep(_TICK_SECONDS)
                # In this order, an attempt that begins meanwhile is either seen or starts another thread.
                if not self._attempts:
                    self._is_running = False
                if not self._attempts:
                    return
                self._look(slept)

    def _look(self, judged: float) -> None:
        now = time.monotonic()
        queued_since = min((self._slow_since.popleft() for _ in range(len(self._slow_since))), default=now)
        late = [attempt for attempt in self._attempts.copy() if now - attempt.began >= _SLOW_SECONDS]
        if not late:
            self._traffic = None
            return
        self._check_health(now)
        is_transferring = self._is_transferring()
        for attempt in late:
            if is_transferring or attempt.began >= queued_since:
                attempt.since = now
            elif judged >= attempt.since + attempt.seconds:
                self._give_up(attempt)

    def _give_up(self, attempt: Attempt) -> None:
        attempt.is_lost = self.heard > attempt.since + attempt.seconds / 2
        if attempt.is_lost and attempt.cancel is not None:
            # A balancer gives attempts and checks to its stores in turn. With the same number of checks between all
            # attempts, each could reach the same dead store.
            if random.getrandbits(1):
                self._send_check(time.monotonic())
            attempt.cancel()
        elif attempt in self._attempts:
            self.has_closed = True
            self._on_silence(self.channel)
            self.channel.close()

    def _check_health(self, now: float) -> None:
        """Checks overlap, since a load balancer may give one to a frozen store."""
        if now < self._next_check:
            return
        self._next_check = now + _SLOW_SECONDS
        self._send_check(now)

    def _send_check(self, now: float) -> None:
        # A call that gRPC cancels before it was written ends the whole connection. So checks have no deadline, and only
        # those before an answered one are cancelled.
        while any(check.done() for check in self._checks):
            self._checks.popleft().cancel()
        if len(self._checks) < _OPEN_CHECKS_MAX:
            with suppress(ValueError, RuntimeError):  # The channel is closed, or no thread can be started.
                count_message(self._address, 0)
                self._checks.append(outlive_exit(self.channel.unary_unary(HEALTH_CHECK).future(b"")))
                self._checks[-1].add_done_callback(lambda check: self._on_check(check, now))

    def _on_check(self, check: grpc.Future, sent: float) -> None:
        if check.code() == grpc.StatusCode.OK and bytes(check.result()) == SERVING:
            self.heard = time.monotonic()
            if self.heard - sent >= _SLOW_SECONDS:
                self._slow_since.append(0)

    def _is_transferring(self) -> bool:
        """Whether most bytes that TCP moves belong to no message that has begun or ended meanwhile."""
        now = traffic_to(self._address[1]), _message_bytes[self._address]
        before = self._traffic = self._traffic or now
        moved = moved_bytes(before[0], now[0])
        if moved.total() >= TRANSFER_BYTES_MIN and self._machines.isdisjoint(moved):
            # The name may have a new address.
            self._start_lookup()
        # While the store's address is not known, the port alone identifies it.
        count = sum(count for machine, count in moved.items() if machine in self._machines or not self._machines)
        if count < TRANSFER_BYTES_MIN and before[0].keys() == now[0].keys():
            return False
        self._traffic = now
        return count >= max(TRANSFER_BYTES_MIN, 2 * (now[1] - before[1]))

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
            self._machines = addresses_of(self._address[0])
        self._is_resolving = False
