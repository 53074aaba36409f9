"""Single attempts at one address, on a gRPC channel that opens on demand."""

import math
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable
from functools import lru_cache, partial

import grpc

from ._channel_slot import ChannelSlot
from ._channels import Channels
from ._credentials import Headers, PemFiles
from ._exit import outlive_exit
from ._failure import INTERRUPTED, LOST, NO_RESPONSE, Failure, to_failure
from ._multiplex import Multiplexer, Response, may_multiplex
from ._process import process, uses_gevent
from ._waiting import Signal, is_blocking, run_in_thread
from ._watchdog import HEALTH_CHECK, SERVING, SILENCE_SECONDS_MIN, Attempt, Watchdog, count_message

# Only watches have pings, on a channel of their own. Behind a large request, a ping would time out.
_PINGS = [
    ("grpc.keepalive_time_ms", 2000),
    ("grpc.keepalive_timeout_ms", 3000),
    ("grpc.http2.ping_timeout_ms", 3000),
    ("grpc.http2.max_pings_without_data", 0),
]

_ROUTES = "/kv.v1.Kv/Routes"

_REOPEN_SECONDS_MIN = 0.5
_READ_WAKE_SECONDS = 5

# With fewer in progress, a call would rarely find others in its turn of the event loop.
_MULTIPLEXED_ATTEMPTS_MIN = 8

# A blocking call of gRPC outlasts its deadline until its request is written.
_BLOCKING_BYTES_MAX = 64 << 10

_CLOSED = Failure("unreachable", "the connection was closed")
_NO_CONNECTION = Failure("unreachable", "no response in time")
_UNSENT = Failure("unavailable", "the event loop was too busy to send the request in time")
_TOO_SLOW = Failure("in_doubt", "the store responds, but the network is too slow for the requests in flight")

# The store gives up a little earlier than the client, so that the client learns the reason.
_WORK_SHARE = 0.9
_RESPONSE_SECONDS_MIN = 0.25

# For so long after it has lost an attempt, an address is expected to lose more.
_LOSSY_SECONDS = 10


class Seed:
    """`machine` is one of the IP addresses that the name in `address` stands for; None = gRPC chooses."""

    def __init__(self, address: str, pem_files: PemFiles | None, machine: str | None = None) -> None:
        self.address = address
        self.machine = machine
        host, _, port = address.rpartition(":")
        self._peer = (machine or host.strip("[]"), int(port))
        self._lossy_until = 0.0
        self._watchdog: Watchdog | None = None
        self._channels = Channels(address, pem_files, machine)
        self._calls = ChannelSlot(partial(self._channels.open, []))
        self._watches = ChannelSlot(partial(self._channels.open, _PINGS))
        self._multiplexer = Multiplexer()

    def __str__(self) -> str:
        return self.address if self.machine is None else f"{self.address} at {self.machine}"

    @property
    def loses_attempts(self) -> bool:
        """Whether the address serves some calls and not others, as a load balancer with a frozen store does."""
        return time.monotonic() < self._lossy_until

    def on_lost_attempt(self) -> None:
        self._lossy_until = time.monotonic() + _LOSSY_SECONDS

    def close(self) -> None:
        self._drop_channels()
        self._channels.close()

    def reconnect(self) -> None:
        """Replaces a channel that failed to connect: by itself, grpcio 1.51 can take half a minute to recover."""
        if time.monotonic() - self._channels.last_opened > _REOPEN_SECONDS_MIN:
            self._drop_channels()

    def reconnect_if_silent(self) -> None:
        """A firewall that has forgotten one connection has often forgotten all."""
        watchdog = self._watchdog
        if watchdog is None or time.monotonic() - watchdog.heard > SILENCE_SECONDS_MIN:
            self.reconnect()

    async def call(
        self, method: str, body: bytes, identity: Headers, headers: Headers, silence: float, seconds: float
    ) -> Response | Failure:
        """Ends after `silence` seconds without a sign of the store, and after `seconds` in any case."""
        if self._calls.needs_race:
            began = time.monotonic()
            if not await self._calls.race(silence):
                return _NO_CONNECTION
            waited = time.monotonic() - began
            silence, seconds = min(silence, seconds - waited), seconds - waited
        watchdog = self._open()
        path = _ROUTES if method == "Routes" else f"/kv.v1.Gateway/{method}"
        count_message(self._peer, len(body))
        is_lossy = self.loses_attempts
        if silence < SILENCE_SECONDS_MIN and not is_lossy:
            watchdog.linger.end()
            return await _send(watchdog.channel, path, body, identity + headers, silence)
        attempt = watchdog.begin(silence)
        try:
            headers = [*headers, _work_header(silence)]
            outcome = None
            is_busy = watchdog.attempt_count >= _MULTIPLEXED_ATTEMPTS_MIN and not is_lossy
            if is_busy and not is_blocking.get() and may_multiplex(method, body, identity):
                group = self._multiplexer.join(watchdog.channel, headers, seconds)
                if group is not None:
                    attempt.cancel = group.cancel
                    outcome = await group.send(method, body, identity)
            if outcome is None:
                left = attempt.began + seconds - time.monotonic()
                if left <= 0:
                    return _UNSENT
                watched = (watchdog, attempt)
                outcome = await _send(watchdog.channel, path, body, identity + headers, left, watched, is_lossy)
        finally:
            watchdog.end(attempt)
        if not isinstance(outcome, Failure):
            count_message(self._peer, len(outcome) if isinstance(outcome, bytes) else outcome.ByteSize())
            watchdog.on_response(attempt)
        elif outcome.kind == "in_doubt" and not outcome.trailers and outcome is not INTERRUPTED:
            if attempt.is_lost:
                self.on_lost_attempt()
                return LOST
            if watchdog.has_closed:
                return NO_RESPONSE
            if attempt.since > attempt.began + silence / 2 and time.monotonic() - attempt.began > _WORK_SHARE * seconds:
                return _TOO_SLOW
        return outcome

    async def round_trip(self, seconds: float) -> float:
        """Times a health check beside the watches, where no upload delays it; infinite = silent or not ready."""
        deadline = time.monotonic() + seconds
        if not await self._watches.race(seconds):
            return math.inf
        began = time.monotonic()
        channel = self._watches.get()
        outcome = await _send(channel, HEALTH_CHECK, b"", [], deadline - began)
        if isinstance(outcome, Failure) and outcome.kind == "in_doubt":
            self._watches.on_failure(channel)
        return time.monotonic() - began if outcome == SERVING else math.inf

    async def ask_routes(self, body: bytes, headers: Headers, seconds: float) -> bytes | Failure:
        """Beside the watches, where no upload delays it."""
        deadline = time.monotonic() + seconds
        if not await self._watches.race(seconds):
            return _NO_CONNECTION
        outcome = await _send(self._watches.get(), _ROUTES, body, headers, deadline - time.monotonic())
        if isinstance(outcome, Failure) and outcome.kind == "unreachable":
            self.reconnect()
        return outcome

    async def stream(self, method: str, body: bytes, headers: Headers, seconds: float) -> "Stream | Failure":
        """`seconds` limits the wait for a connection that replaces a failed one."""
        if not await self._watches.race(seconds):
            return _NO_CONNECTION
        channel = self._watches.get()
        try:
            with process.calling_grpc():
                call = channel.unary_stream(f"/kv.v1.Gateway/{method}")(body, metadata=headers)
                return Stream(channel, call, self._peer, self._watches.on_failure)
        except ValueError:
            return _CLOSED

    def _open(self) -> Watchdog:
        channel, watchdog = self._calls.get(), self._watchdog
        if watchdog is None or watchdog.channel is not channel:
            watchdog = self._watchdog = Watchdog(channel, self._peer, self._calls.on_failure)
        return watchdog

    def _drop_channels(self) -> None:
        self._watchdog = None
        self._calls.drop()
        self._watches.drop()


@lru_cache
def _work_header(silence: float) -> tuple[str, str]:
    work = max(min(_WORK_SHARE * silence, silence - _RESPONSE_SECONDS_MIN), silence / 2)
    return "kv-work-ms", str(max(1, int(work * 1000)))


async def _send(
    channel: grpc.Channel,
    path: str,
    body: bytes,
    headers: Headers,
    seconds: float,
    watched: tuple[Watchdog, Attempt] | None = None,
    may_be_lost: bool = False,
) -> bytes | Failure:
    try:
        with process.calling_grpc():
            send = channel.unary_unary(path)
            # Blocking in gRPC is fastest, but would occupy one of the ten threads of gevent's pool.
            if is_blocking.get() and not uses_gevent() and len(body) <= _BLOCKING_BYTES_MAX and not may_be_lost:
                return bytes(send(body, timeout=seconds, metadata=headers))
            call = outlive_exit(send.future(body, timeout=seconds, metadata=headers))
    except grpc.RpcError as error:
        return to_failure(error)
    except ValueError as error:
        return _CLOSED if str(error).startswith("Cannot invoke RPC") else Failure("in_doubt", str(error))
    done = Signal()
    if watched is None:
        call.add_done_callback(lambda _: done.set())
    else:
        _watch(call, done, *watched)
    return await _result_of(call, done, seconds)


def _watch(call: grpc.Future, done: Signal, watchdog: Watchdog, attempt: Attempt) -> None:
    attempt.cancel = call.cancel
    caller = threading.get_ident()

    def may_linger() -> bool:
        """A call that is done already runs its callback on the caller's thread."""
        return threading.get_ident() != caller and watchdog.has_only(attempt) and not uses_gevent()

    watchdog.linger.end()
    call.add_done_callback(lambda _: watchdog.linger.after(done.set, may_linger))


async def _result_of(call: grpc.Future, done: Signal, seconds: float) -> bytes | Failure:
    try:
        if not await done.wait(seconds):
            return NO_RESPONSE
        return bytes(call.result()) if call.code() == grpc.StatusCode.OK else to_failure(call)
    finally:
        call.cancel()


def _stop_polling(call: grpc.Call) -> None:
    """A read of grpcio wakes ten times a second to notice signals, which only the main thread gets.

    That is most of the cost of an idle watch. grpcio has no option for it, so a version with other internals keeps it.
    """
    condition = getattr(getattr(call, "_state", None), "condition", None)
    if isinstance(condition, threading.Condition):
        vars(condition)["wait"] = partial(_wait_long, weakref.ref(condition))


def _wait_long(condition: "weakref.ref[threading.Condition]", timeout: float | None = None) -> bool:
    alive = condition()
    return alive is not None and threading.Condition.wait(alive, max(timeout or 0, _READ_WAKE_SECONDS))


class Stream:
    """The responses of a call. A thread reads one ahead, because a read of gRPC blocks and takes no timeout."""

    def __init__(
        self, channel: grpc.Channel, call: grpc.Call, peer: tuple[str, int], on_broken: Callable[[grpc.Channel], None]
    ) -> None:
        self._peer = peer
        self._on_broken = on_broken
        self._channel = channel  # Only a referenced channel is closed with its client, or before a fork.
        self._call = outlive_exit(call)
        _stop_polling(call)
        self._pid = os.getpid()
        self._next: bytes | Failure = _CLOSED
        self._arrived = Signal()
        self._taken = Signal()
        self._is_closed = False
        run_in_thread("kvstore-watch", self._read_ahead())

    async def read(self, seconds: float) -> bytes | Failure:
        """Returns the next response. A failure ends the stream."""
        if not await self._arrived.wait(seconds):
            return NO_RESPONSE
        response = self._next
        self._arrived = Signal()
        self._taken.set()
        return response

    def close(self) -> None:
        if self._pid == os.getpid() and not sys.is_finalizing():
            self._is_closed = True
            self._taken.set()
            self._call.cancel()

    async def _read_ahead(self) -> None:
        while True:
            self._next = self._receive()
            self._taken = Signal()
            self._arrived.set()
            if self._is_closed or isinstance(self._next, Failure):
                return
            await self._taken.wait()

    def _receive(self) -> bytes | Failure:
        with process.calling_grpc():
            try:
                response = bytes(next(self._call))
                count_message(self._peer, len(response))
                return response
            except grpc.RpcError as error:
                failure = to_failure(error)
                if failure.kind == "in_doubt" and not failure.trailers and not self._is_closed:
                    self._on_broken(self._channel)
                return failure
            except (StopIteration, ValueError):
                return _CLOSED
