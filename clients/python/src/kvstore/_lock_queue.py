"""The tickets of a fair lock. Exclusion never depends on them: a caller that ignores them only overtakes."""

import re
import secrets
import time

from ._connection import Connection
from ._errors import AccessDeniedError, InvalidRequestError
from ._lease import Ticket
from ._scan import Scan

# A scan has to step over each deleted ticket, so a waiter looks back only so many numbers from its last predecessor.
_LOOK_BACK_MAX = 64

# A new queue begins at a multiple of this. Callers that all found it empty have begun at different ones.
_FIRST_NUMBER_STEP = 0x10000

# A ticket can expire before its response arrives.
_JOIN_ATTEMPTS_MAX = 10

# Ticks are units of 100 ns since the year 1.
_UNIX_EPOCH_TICKS = 621_355_968_000_000_000


class LockQueue:
    """If the lock's name is too long for tickets, or the user has no right to them, the queue appears empty."""

    def __init__(self, connection: Connection, name: bytes) -> None:
        self.ticket: Ticket | None = None
        self._connection = connection
        self._prefix = name + b"#waiting/"
        self._allows_tickets = True
        self._number_found = 0

    async def find_predecessor(self) -> bytes | None:
        """Returns the last ticket before the caller's own, or the last of all before the caller has joined."""
        start = self._prefix
        if self.ticket is not None and self._number_found % _FIRST_NUMBER_STEP >= _LOOK_BACK_MAX:
            start += b"%016x" % (self._number_found - _LOOK_BACK_MAX)
        end = self._prefix + b"g" if self.ticket is None else self.ticket.key
        try:
            rows = await Scan(self._connection, (start, end), reverse=True, limit=1, keys_only=True).next()
        except (AccessDeniedError, InvalidRequestError):
            self._allows_tickets = False
            return None
        key = rows[0].key if rows else b""
        digits = re.match(rb"[0-9a-f]{1,16}", key.removeprefix(self._prefix))
        self._number_found = int(digits[0], 16) if digits else 0
        return key or None

    async def join(self, ttl: float, owner: str) -> None:
        """Takes a ticket after the last one found. A random suffix orders callers that arrive together."""
        if not self._allows_tickets:
            return
        # The time is above the deleted tickets of earlier queues.
        ticks = _UNIX_EPOCH_TICKS + time.time_ns() // 100
        number = self._number_found + 1 if self._number_found else ticks - ticks % _FIRST_NUMBER_STEP
        self._number_found = 0
        key = self._prefix + f"{number:016x}-{secrets.token_hex(4)}".encode()
        try:
            for _ in range(_JOIN_ATTEMPTS_MAX):
                ticket = Ticket(self._connection, key, ttl, owner)
                if await ticket.take():
                    self.ticket = ticket
                    return
        except (AccessDeniedError, InvalidRequestError):
            self._allows_tickets = False
