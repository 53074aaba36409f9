"""Reads of many keys, a page at a time."""

import math
from collections.abc import Iterable

from ._connection import Connection
from ._errors import InvalidRequestError
from ._page_token import rest_after, token_after
from ._proto import kv_pb2 as pb
from ._values import Data, Duration, Entry, KeyRange, Page, ReadFrom, to_bytes, to_entry, to_number, to_seconds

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


async def read_page(
    connection: Connection, bounds: KeyRange, token: str | None, *, reverse: bool, limit: int, keys_only: bool
) -> Page:
    if to_number(limit) < 1:
        raise InvalidRequestError(f"a page has 1 row or more, not {limit}")
    # One more row shows whether there is another page.
    scan = Scan(
        connection, rest_after(bounds, token, reverse=reverse), reverse=reverse, limit=limit + 1, keys_only=keys_only
    )
    rows: list[Entry] = []
    while more := await scan.next():
        rows += more
    return Page(rows[:limit], token_after(rows[limit - 1].key, reverse=reverse) if len(rows) > limit else None)


async def read_many(
    connection: Connection,
    keys: Iterable[Data],
    read_from: ReadFrom,
    max_staleness: Duration,
    *,
    exists_only: bool = False,
) -> list[Entry | None]:
    if isinstance(keys, str):
        raise TypeError("multi_get takes a list of keys")
    if read_from not in ("leader", "nearest"):
        raise InvalidRequestError(f'read_from is "leader" or "nearest", not {read_from!r}')
    staleness = to_seconds(max_staleness)
    if not staleness >= 0 or (staleness and read_from == "leader"):
        raise InvalidRequestError('max_staleness is 0 or more, and needs read_from="nearest"')
    request = pb.MultiGetRequest(
        mode=pb.READ_MODE_LEASE if read_from == "leader" else pb.READ_MODE_READ_INDEX,
        max_staleness_ms=int(min(staleness * 1000, 2**32 - 1)),
        exists_only=exists_only,
    )
    wanted = list(map(to_bytes, keys))
    entries: list[Entry | None] = []
    while rest := wanted[len(entries) : len(entries) + KEYS_PER_CALL]:
        request.keys[:] = rest
        response = await connection.call("MultiGet", request, pb.MultiGetResponse)
        entries += (
            to_entry(key, read) if read.found else None for key, read in zip(rest, response.results, strict=False)
        )
    return entries
