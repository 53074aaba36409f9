"""The channel to one address, and its replacement after a failure.

A TCP load balancer may give the next connection to the same frozen store, where its handshake hangs. On a distant link
a handshake is slow too, so it cannot be cut short. Instead further connections start beside it, and the first that
responds wins.
"""

import os
from collections.abc import Callable
from contextlib import suppress

import grpc

from ._exit import outlive_exit
from ._process import CONNECT_SECONDS_MAX, process
from ._waiting import Signal, run_in_thread
from ._watchdog import HEALTH_CHECK

_NEXT_CONNECTION_SECONDS = 0.4


class _Race:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self.ended = Signal()


class ChannelSlot:
    """Thread-safe without a lock: threads that meet here at worst open a channel too many."""

    def __init__(self, open_channel: Callable[[], grpc.Channel]) -> None:
        self._open_channel = open_channel
        self._channel: grpc.Channel | None = None
        self._has_dropped = False
        self._race: _Race | None = None

    @property
    def needs_race(self) -> bool:
        """Until something has failed, a new channel is used at once, which saves a round trip."""
        return self._channel is None and self._has_dropped

    def get(self) -> grpc.Channel:
        channel = self._channel
        if channel is None or not process.is_open(channel):
            channel = self._channel = self._open_channel()
        return channel

    def drop(self) -> None:
        """Calls in progress continue on the channel."""
        self._has_dropped = True
        self._channel = None

    def on_failure(self, channel: grpc.Channel) -> None:
        if channel is self._channel:
            self.drop()

    async def race(self, seconds: float) -> bool:
        """Returns whether `get` has a channel to give. Concurrent callers share the race."""
        if not self.needs_race:
            return True
        race = self._race
        if race is None or race.ended.is_set or race.pid != os.getpid():
            race = self._race = _Race()
            try:
                run_in_thread("kvstore-connect", self._run(race))
            except RuntimeError:  # No thread can be started, so the caller uses a connection that is not checked.
                race.ended.set()
        return await race.ended.wait(seconds)

    async def _run(self, race: _Race) -> None:
        """A channel that has failed to connect wins too, so that its calls report the reason."""
        checks: dict[grpc.Channel, grpc.Future] = {}
        try:
            with suppress(ValueError, RuntimeError):  # The client is closed, or no thread can be started.
                winner = await self._first_to_end(checks)
                del checks[winner]
                self._channel = winner
        finally:
            race.ended.set()
            with process.calling_grpc():
                for channel in checks:
                    channel.close()

    async def _first_to_end(self, checks: dict[grpc.Channel, grpc.Future]) -> grpc.Channel:
        """Adds connections to `checks` until the health check on one has ended, at the latest at its timeout."""
        has_ended = Signal()
        while not has_ended.is_set:
            channel = self._open_channel()
            with process.calling_grpc():
                check = channel.unary_unary(HEALTH_CHECK).future(b"", timeout=CONNECT_SECONDS_MAX)
                checks[channel] = outlive_exit(check)
                check.add_done_callback(lambda _: has_ended.set())
            await has_ended.wait(_NEXT_CONNECTION_SECONDS)
        return next(channel for channel, check in checks.items() if check.done())
