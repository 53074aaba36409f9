"""What a transaction does about conflicts with others."""

import random
import time

from ._connection import Connection
from ._errors import ConflictError
from ._turns import Turn

_DOUBLINGS_MAX = 6
_PAUSE_SECONDS_MIN = 0.002

# A longer pause would let the other callers of this client continue without their turn.
_PAUSE_SECONDS_MAX = 0.5


class Conflicts:
    """Queues the runs of a transaction for the key of its conflict, and ends them at the client's timeout."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._turns = connection.key_turns
        self._turn = Turn(time.monotonic() + connection.timeout, connection.timeout)
        self._key: bytes | None = None
        self._count = 0
        self._moves = connection.sites.moves
        self._commit_began = 0.0

    async def before_commit(self, updated: list[bytes]) -> bool:
        """`updated` are the keys that it has read and written. False = another caller has changed one meanwhile."""
        has_waited = False
        if self._key is None and updated:
            self._key = next(filter(self._turns.is_taken, updated), min(updated))
            has_waited = await self._turns.take(self._key, self._turn)
        self._commit_began = 0.0 if has_waited else time.monotonic()
        return not has_waited

    async def after_conflict(self, key: bytes | None) -> None:
        """`key` is the one whose condition has failed, if that is known."""
        self._count += 1
        if self._commit_began or self._key is None:
            await self._pause()
        if key is not None and key != self._key:
            self.close()
            self._key, self._turn = key, Turn(self._turn.deadline, self._turn.timeout)
            await self._turns.take(key, self._turn)
        if time.monotonic() >= self._turn.deadline:
            cause = "conflicted with other writes"
            if self._connection.sites.moves != self._moves:
                cause += ", or was interrupted by the move to another site,"
            raise ConflictError(f"the transaction {cause} {self._count} times in {self._connection.timeout:g} s")

    def close(self) -> None:
        if self._key is not None:
            self._turns.end(self._key, self._turn)

    async def _pause(self) -> None:
        """Other clients get their turn. It grows from the time of a commit, so it suits slow disks and long lines."""
        commit_seconds = time.monotonic() - self._commit_began if self._commit_began else 0
        longest = max(_PAUSE_SECONDS_MIN, commit_seconds) * 2 ** min(self._count, _DOUBLINGS_MAX)
        await self._connection.closed.wait(random.uniform(0, min(longest, _PAUSE_SECONDS_MAX)))
