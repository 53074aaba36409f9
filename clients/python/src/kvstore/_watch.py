"""A watch that resumes from its cursor after a failure."""

import logging
import math
import os
import time

from ._connection import Connection
from ._failure import NO_RESPONSE, Failure
from ._process import check_not_forked
from ._proto import kv_pb2 as pb
from ._retries import Retries
from ._seed import Stream
from ._values import Batch, to_batch

_RESUME_SECONDS = 8
_LONGER_WAITS_MAX = 8
_BUSY_SECONDS_MIN = 0.2
_BUSY_SECONDS_MAX = 2

_log = logging.getLogger("kvstore")


class Watch:
    """With a cursor, given or received, it waits through outages. Without one it fails after the client's timeout."""

    def __init__(self, connection: Connection, request: pb.WatchRequest, duration: float) -> None:
        self._connection = connection
        self._request = request
        self._ends = time.monotonic() + duration
        self._pid = os.getpid()
        self._retries = Retries(connection.sites, connection.closed, connection.timeout)
        self._is_closed = False
        self._has_response = False
        self._is_following = False  # The current stream has responded.
        self._seed = connection.current
        self._stream: Stream | None = None

    @property
    def outage(self) -> str:
        """Why the watch is not following; empty = no failure is known."""
        return self._retries.reasons()

    def close(self) -> None:
        """Also ends a `next` that is waiting, within the pause between two attempts."""
        self._is_closed = True
        self._end_stream()

    def _end_stream(self) -> None:
        self._is_following = False
        if self._stream is not None:
            self._stream.close()
            self._stream = None

    async def next(self) -> Batch | None:
        """None = the duration has passed, or the watch or its client is closed."""
        while time.monotonic() < self._deadline() and not self._has_ended():
            check_not_forked(self._pid, "watch")
            if self._stream is None and not await self._prepare():
                continue
            was_following = self._is_following
            outcome = await self._read()
            if isinstance(outcome, bytes):
                response = pb.WatchResponse.FromString(outcome)
                if response.is_heartbeat:
                    continue
                return self._accept(response)
            self._end_stream()
            is_over = outcome is NO_RESPONSE and self._has_response and time.monotonic() >= self._ends
            if is_over or self._has_ended():
                break
            if was_following:
                self._retries = self._retries.continued()
            await self._recover(outcome)
        if self.outage and not self._has_response and not self._has_ended():
            raise self._retries.to_error("no store served the watch in time")
        return None

    async def _prepare(self) -> bool:
        """The first lookup must not use up a short duration."""
        if await self._retries.prepare(self._deadline()):
            return True
        return bool(self._connection.sites.cluster.id) and await self._retries.prepare(self._deadline())

    def _has_ended(self) -> bool:
        return self._is_closed or self._connection.closed.is_set

    def _deadline(self) -> float:
        return min(self._ends, math.inf if self._request.cursor else self._retries.deadline)

    async def _read(self) -> bytes | Failure:
        if self._stream is None:
            cluster = self._retries.cluster
            self._seed = cluster.current
            body = self._request.SerializeToString()
            opened = await self._seed.stream("Watch", body, self._retries.headers, self._read_seconds())
            if isinstance(opened, Failure):
                return opened
            self._stream = opened
            # The connection closes these when it leaves the cluster.
            cluster.streams.add(opened)
            if self._is_closed or cluster is not self._connection.sites.cluster:
                opened.close()
        stream = self._stream
        outcome = await stream.read(self._read_seconds())
        for _ in range(_LONGER_WAITS_MAX):
            if outcome is not NO_RESPONSE or not await self._is_line_busy():
                break
            outcome = await stream.read(self._read_seconds())
        return outcome

    async def _is_line_busy(self) -> bool:
        """A health check waits behind a large batch that is still arriving."""
        seconds = min(_BUSY_SECONDS_MAX, self._deadline() - time.monotonic())
        if self._seed.loses_attempts:
            seconds = min(seconds, 2 * _BUSY_SECONDS_MIN)
        round_trip = await self._seed.round_trip(seconds) if seconds > 0 else math.inf
        if round_trip <= _BUSY_SECONDS_MIN and not self._is_following:
            self._seed.on_lost_attempt()
        return _BUSY_SECONDS_MIN < round_trip < math.inf

    def _read_seconds(self) -> float:
        left = self._deadline() - time.monotonic()
        if not self._has_response and self._retries.count == 0:
            # A duration that is shorter than a round trip must not look like an outage.
            left = max(left, self._retries.attempt_seconds())
        if self._is_following:
            return left
        # Every stream begins with a batch. Without one, another store may do better.
        if self._request.cursor and not self._seed.loses_attempts:
            return min(left, _RESUME_SECONDS)
        return min(left, self._retries.silence_at(self._seed))

    def _accept(self, response: pb.WatchResponse) -> Batch:
        if self._retries.count > len(self._connection.seeds):
            _log.info("the watch of %r has resumed", self._request.start_key)
        self._retries = self._retries.continued()
        self._request.cursor = response.cursor
        self._has_response = True
        self._is_following = True
        return to_batch(response)

    async def _recover(self, failure: Failure) -> None:
        failure = self._retries.record(self._seed, failure)
        # A slow reader finds a denial late, when the right may be back.
        if not (failure.is_denial and self._retries.count == 1):
            self._retries.raise_if_final(failure)
        if self._retries.count == len(self._connection.seeds) + 1:
            _log.warning("no store serves the watch of %r, retrying: %s", self._request.start_key, self.outage)
        await self._retries.pause(failure, self._deadline())
