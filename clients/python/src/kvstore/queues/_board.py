"""What one worker knows of a queue: which jobs it could start, and when each lane is worth a scan.

It does no IO, and is only a hint: the claim decides who runs a job. A job that it has seen and not offered has made its
lane due by the time at which the job can start.
"""

import math
import random
import time
from collections import deque
from dataclasses import replace
from typing import NamedTuple

from .._values import Change, Entry
from ._layout import EXPIRED_ERROR, LANE_COUNT, JobKey, Keys, Record, parse_record
from ._options import WorkerOptions

_FRESH_SECONDS = 1  # After this time offers are stale, and lanes without a watch are scanned again.
_WAIT_SECONDS_MAX = 60  # Bounds the effect of a clock that is set forward.


class Offer(NamedTuple):
    row: Entry
    key: JobKey
    record: Record | None  # Without an expired claim; None = the job is malformed.
    is_excused: bool = False  # Its claim has expired in an outage, so that attempt does not count.


class _SeenClaim(NamedTuple):
    revision: int
    since: float
    ttl: float
    has_met_outage: bool = False


class Board:
    def __init__(self, keys: Keys, options: WorkerOptions) -> None:
        self._keys = keys
        self._options = options
        self._due = [0.0] * LANE_COUNT
        self._claims: list[dict[bytes, _SeenClaim]] = [{} for _ in range(LANE_COUNT)]
        # The claims of the lane that is being scanned. Those that the scan does not find again are forgotten.
        self._earlier_claims: dict[bytes, _SeenClaim] = {}
        self._offers = deque[Offer]()
        self._offered = 0.0
        # The jobs that are offered or running here, each with its last change since.
        self._own: dict[bytes, Change | None] = {}
        self._lane = random.randrange(LANE_COUNT)
        self._suspect: Offer | None = None

    def take(self) -> Offer | None:
        if time.monotonic() - self._offered > _FRESH_SECONDS:
            self._drop_offers()
        return self._offers.popleft() if self._offers else None

    def begin_scan(self, *, is_watched: bool) -> int | None:
        """Returns the next lane that is due, in turn."""
        now = time.monotonic()
        for _ in range(LANE_COUNT):
            self._lane = (self._lane + 1) % LANE_COUNT
            if self._due[self._lane] <= now:
                self._due[self._lane] = math.inf if is_watched else now + _FRESH_SECONDS
                self._earlier_claims = self._claims[self._lane]
                self._claims[self._lane] = {}
                return self._lane
        return None

    def on_page(self, lane: int, rows: list[Entry], *, has_more: bool) -> bool:
        """Returns whether the scan should read another page."""
        for row in rows:
            if (key := self._keys.parse(row.key)) and not self._consider(row, key, may_offer=True):
                return False
        if has_more and self._offers:
            self._scan_after(lane, 0)
            return False
        return has_more

    def on_changes(self, changes: list[Change]) -> None:
        """A new job needs no scan if it can start at once, and no lane with older jobs is due."""
        if any(change.kind in ("reset", "range_deleted") for change in changes):
            self.scan_all()
            return
        is_idle = self.until_next_scan() > 0
        for change in {change.key: change for change in changes}.values():
            if (key := self._keys.parse(change.key)) is None:
                continue
            if change.key in self._own:
                self._own[change.key] = change
            elif change.kind == "delete":
                self._claims[key.lane].pop(change.key, None)
            else:
                row = Entry(change.key, change.value, change.revision, None)
                self._consider(row, key, may_offer=is_idle and len(self._own) < self._options.concurrency)

    def drop_if_taken(self, job: Offer) -> bool:
        """Ends the offer if the watch has shown that another worker has taken the job."""
        change = self._own[job.row.key]
        if change is None or (change.kind == "put" and change.revision <= job.row.revision):
            return False
        self._forget(job)
        if change.kind == "put":
            self._consider(Entry(change.key, change.value, change.revision, None), job.key, may_offer=False)
        return True

    def on_left_slot(self, job: Offer) -> None:
        """The job has ended, or only waits for its last write. Another suspect may run now."""
        if self._suspect is job:
            self._suspect = None
            self.scan_all()

    def on_ended(self, job: Offer, outcome: str) -> None:
        """A worker that meets another in a lane leaves it, and continues at a random one."""
        self._forget(job)
        if outcome != "completed":
            self._scan_after(job.key.lane, 0)
        if outcome == "missed" and (not self._offers or self._offers[0].key.lane == job.key.lane):
            self._drop_offers()
            self._lane = random.randrange(LANE_COUNT)

    def on_outage(self, seconds: float = math.inf) -> None:
        """The cluster has failed a call, or delayed it for so long. It may have done the same to others' renewals."""
        if seconds >= _FRESH_SECONDS:
            for claims in (*self._claims, self._earlier_claims):
                for key, seen in claims.items():
                    if seconds >= seen.ttl / 2:
                        claims[key] = seen._replace(has_met_outage=True)

    def scan_all(self) -> None:
        self._due = [0.0] * LANE_COUNT

    def until_next_scan(self) -> float:
        return min(min(self._due) - time.monotonic(), _WAIT_SECONDS_MAX)

    def _consider(self, row: Entry, key: JobKey, *, may_offer: bool) -> bool:
        """False = the job is delayed, and so are those after it in its lane."""
        if (delay := key.due - time.time()) > 0:
            self._scan_after(key.lane, min(delay, _WAIT_SECONDS_MAX))
            return False
        if row.key in self._own:
            # The attempt to take it may still fail.
            if seen := self._earlier_claims.get(row.key):
                self._claims[key.lane].setdefault(row.key, seen)
            return True
        record = parse_record(row.value) if key.id else None
        wait, is_excused = 0.0, False
        if record and record.claim is not None:
            seen = self._see_claim(row, key.lane, record.claim_ms / 1000)
            wait, is_excused = seen.since + seen.ttl - time.monotonic(), seen.has_met_outage
            if is_excused:
                record = replace(record, attempts=max(0, record.attempts - 1), claim=None, claim_ms=0)
            else:
                record = record.failed(EXPIRED_ERROR)
        if wait <= 0 and self._suspect and self._is_suspect(record):
            wait = _FRESH_SECONDS
        if wait > 0 or not may_offer:
            self._scan_after(key.lane, wait)
            return True
        job = Offer(row, key, record, is_excused)
        if self._is_suspect(record):
            self._suspect = job
        self._own[row.key] = None
        self._offers.append(job)
        self._offered = time.monotonic()
        return True

    def _is_suspect(self, record: Record | None) -> bool:
        """A job that kills its worker also ends those beside it. One such job runs at a time, to spare the others."""
        attempts = min(2, self._options.attempts_max - 1)
        return record is not None and record.error == EXPIRED_ERROR and record.attempts >= attempts

    def _see_claim(self, row: Entry, lane: int, ttl: float) -> _SeenClaim:
        """Since when this worker has seen the claim without a renewal. No other clock counts."""
        seen = self._claims[lane].get(row.key) or self._earlier_claims.get(row.key)
        if seen is None or seen.revision != row.revision:
            seen = _SeenClaim(row.revision, time.monotonic(), ttl)
        self._claims[lane][row.key] = seen
        return seen

    def _scan_after(self, lane: int, seconds: float) -> None:
        self._due[lane] = min(self._due[lane], time.monotonic() + seconds)

    def _drop_offers(self) -> None:
        while self._offers:
            job = self._offers.popleft()
            self._forget(job)
            self._scan_after(job.key.lane, 0)

    def _forget(self, job: Offer) -> None:
        self._own.pop(job.row.key, None)
        self.on_left_slot(job)
