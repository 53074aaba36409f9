"""The pages of a scan."""

import math

from ._connection import Connection
from ._proto import kv_pb2 as pb
from ._values import Entry, to_entry

KEYS_PER_CALL = 1000


class Scan:
    def __init__(
        self, connection: Connection, bounds: tuple[bytes, bytes], *, reverse: bool, limit: int | None, keys_only: bool
    ) -> None:
        self._connection = connection
        self._request = pb.ScanRequest(start_key=bounds[0], end_key=bounds[1], reverse=reverse, keys_only=keys_only)
        self._left = math.inf if limit is None else limit

    async def next(self) -> list[Entry]:
        """Returns the next rows; empty = the scan has ended."""
        while self._left > 0:
            self._request.limit = int(min(self._left, KEYS_PER_CALL))
            page = await self._connection.call("Scan", self._request, pb.ScanResponse)
            self._left = self._left - len(page.rows) if page.more else 0
            if self._request.reverse:
                self._request.end_key = page.next_key
            else:
                self._request.start_key = page.next_key
            if page.rows:
                return [to_entry(row.key, row) for row in page.rows]
        return []
