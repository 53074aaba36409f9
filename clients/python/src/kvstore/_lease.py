"""The holder's side of a lock or a claim. Its TTL counts from when the write was first sent."""

import logging
import math
import os
import time

from ._session import RENEW, Session

# The rest of the TTL allows for clocks that run at different rates.
_TRUSTED_SHARE = 0.95
_RENEWALS_PER_TTL = 3
_RETRIES_PER_TTL = 30

# Timers stand still while the machine sleeps, so a holder reads its clocks at least so often.
_LOOK_SECONDS = 0.25

Clocks = tuple[float, float]

_log = logging.getLogger("kvstore")


def read_clocks() -> Clocks:
    return time.monotonic(), time.time()


class Lease:
    def __init__(self, session: Session, name: str, ttl: float, renewal: bytes, sent: Clocks, moves: int) -> None:
        self.is_unconfirmed = False  # The cluster has not taken a renewal that was sent in time.
        self._session, self._name, self._ttl, self._renewal = session, name, ttl, renewal
        self._pid, self._moves = os.getpid(), moves
        self._problem = ""
        self._count_from(sent)

    @property
    def seconds_left(self) -> float:
        """The monotonic clock may stand still in a sleep, and the wall clock may be set back. So both count."""
        if self._pid != os.getpid() or self.has_left_site:
            return 0
        return self._ttl * _TRUSTED_SHARE - max(time.monotonic() - self._sent[0], time.time() - self._sent[1])

    @property
    def has_left_site(self) -> bool:
        return self._moves != self._session.sites.moves

    @property
    def cause_of_loss(self) -> str:
        if self._pid != os.getpid():
            return "it stays with the parent process after a fork"
        if self.has_left_site:
            return "the cluster that granted it was replaced, by a promotion or by a new cluster"
        if not self._problem and self.seconds_left <= 0:
            return "it was not renewed within its TTL, as when the process is paused"
        return self._problem or "its key has expired or was deleted"

    @property
    def is_due(self) -> bool:
        return time.monotonic() >= self._due

    def seconds_to_look(self) -> float:
        return min(self._due - time.monotonic(), self.seconds_left, _LOOK_SECONDS)

    async def renew(self) -> bool:
        """False = the store says that it is lost. A failure is retried when the lease is due again."""
        sent, self.is_unconfirmed, self._due = read_clocks(), True, math.inf
        call = self._session.new_call(RENEW, self._renewal, timeout=min(self._ttl / 2, self._session.timeout))
        try:
            is_held: bool = (await self._session.run(call))["applied"]
        except Exception as error:
            if not self._problem:
                _log.warning("the renewal of %s failed, retrying: %s", self._name, error)
            self._problem = f"its renewal failed with {type(error).__name__}: {error}"
            return True
        finally:
            self._due = time.monotonic() + min(self._ttl / _RETRIES_PER_TTL, _LOOK_SECONDS)
        # A response that comes after the end confirms nothing.
        if self.seconds_left > 0:
            if self._problem and is_held:
                _log.info("the renewal of %s has resumed", self._name)
            self.is_unconfirmed, self._problem = False, ""
            if is_held:
                self._count_from(sent)
        return is_held

    def end(self) -> None:
        self._problem = self.cause_of_loss
        self._sent = (-math.inf, -math.inf)

    def _count_from(self, sent: Clocks) -> None:
        """Leases of one TTL are due at the same moments, so that their renewals share a request."""
        period = self._ttl / _RENEWALS_PER_TTL
        self._sent, self._due = sent, (sent[0] // period + 1) * period
