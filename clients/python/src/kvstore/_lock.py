"""Locks: acquisition, renewal in a thread, and release."""

import math
import secrets
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress

from ._connection import Connection
from ._errors import KvError, LockLostError, LockTimeoutError
from ._proto import kv_pb2 as pb
from ._values import to_ttl_ms

# The rest of the TTL allows for clocks that run at different rates.
_TRUSTED_SHARE = 0.95


class Lock:
    """A held lock. `token` is its fencing token, which increases with every acquisition."""

    def __init__(self, connection: Connection, name: bytes, token: int, ttl: float, sent: float) -> None:
        self.name = name
        self.token = token
        self._connection = connection
        self._ttl = ttl
        self._expires = sent + ttl * _TRUSTED_SHARE
        self._released = threading.Event()

    @property
    def is_held(self) -> bool:
        """False as soon as another caller may hold the lock."""
        return not self._released.is_set() and time.monotonic() < self._expires

    def _send(self, kind: pb.MutationKind, ttl_ms: int = 0) -> bool:
        mutation = pb.Mutation(kind=kind, key=self.name, expected=pb.Expectation(revision=self.token), ttl_ms=ttl_ms)
        timeout = min(self._ttl / 2, self._connection.timeout)
        return self._connection.write(mutation, timeout=timeout).outcome == pb.WRITE_OUTCOME_APPLIED

    def _renew(self) -> None:
        while not self._released.wait(max(self._ttl / 30, self._expires - self._ttl * 0.6 - time.monotonic())):
            sent = time.monotonic()
            if not self.is_held:
                return
            with suppress(KvError):
                is_renewed = self._send(pb.MUTATION_KIND_TOUCH, to_ttl_ms(self._ttl)) and self.is_held
                self._expires = sent + self._ttl * _TRUSTED_SHARE if is_renewed else -math.inf

    def _release(self) -> bool:
        """Whether it was held until now. If the cluster is unreachable, the lock expires by itself."""
        was_held = self.is_held
        self._released.set()
        with suppress(KvError):
            return self._send(pb.MUTATION_KIND_COMPARE_AND_DELETE)
        return was_held


@contextmanager
def hold(connection: Connection, name: bytes, ttl: float, wait: float, owner: str) -> Iterator[Lock]:
    lock = _acquire(connection, name, ttl, time.monotonic() + wait, owner)
    try:
        threading.Thread(target=lock._renew, name="kvstore-lock", daemon=True).start()
        yield lock
    finally:
        was_held = lock._release()
    if not was_held:
        raise LockLostError(f"the lock {name!r} was lost before the block ended")


def _acquire(connection: Connection, name: bytes, ttl: float, deadline: float, owner: str) -> Lock:
    value = f"{owner} #{secrets.token_hex(8)}".encode()
    put = pb.Mutation(kind=pb.MUTATION_KIND_PUT_LEASE, key=name, value=value, ttl_ms=to_ttl_ms(ttl))
    while True:
        sent = time.monotonic()
        taken = response = connection.write(put)
        if taken.outcome == pb.WRITE_OUTCOME_APPLIED and time.monotonic() - sent > ttl / 2:
            # Little of the TTL is left after a slow write.
            sent, own = time.monotonic(), pb.Expectation(revision=taken.revision)
            response = connection.write(
                pb.Mutation(kind=pb.MUTATION_KIND_TOUCH, key=name, expected=own, ttl_ms=put.ttl_ms)
            )
        if response.outcome == pb.WRITE_OUTCOME_APPLIED:
            return Lock(connection, name, taken.revision, ttl, sent)
        with closing(connection.watch(pb.WatchRequest(start_key=name, end_key=name + b"\0"), deadline)) as batches:
            if not any(batch.changes and batch.changes[-1].kind != pb.CHANGE_KIND_PUT for batch in batches):
                raise LockTimeoutError(f"the lock {name!r} is held by another caller")
