"""The keys and values of a queue, which all clients share (docs/internals/queues.md)."""

import json
import math
import re
import secrets
import time
from dataclasses import dataclass, replace
from typing import NamedTuple

from .._errors import InvalidRequestError
from .._values import to_bytes, to_json

_LANES_PER_KIND = 32
_NAME_BYTES_MAX = 256
_HEADER_BYTES_MAX = 32 << 10
_POSTPONED_SECONDS_MIN = 10
_POSTPONED_SECONDS_MAX = 3600
_IN_LANE = re.compile(rb"(ready|delayed)/([0-2][0-9]|3[01])/(?:(?:([0-9a-f]{12})/)?([0-9a-f]{32})\Z)?")

LANE_COUNT = 2 * _LANES_PER_KIND
PAYLOAD_BYTES_MAX = 64 << 10
ATTEMPTS_MAX = 1000
CLAIM_SECONDS_MAX = 3600
DELAY_SECONDS_MAX = 3650 * 86400
ERROR_LENGTH_MAX = 2000
ALONE_MARK = "alone-"  # Begins the claim of an attempt that runs beside no other job.
EXPIRED_ERROR = "the claim expired: its worker crashed, froze or lost the cluster"


class JobKey(NamedTuple):
    lane: int  # The lanes of ready jobs come first, then those of delayed ones.
    due: float  # The Unix time from which the job may run; 0 = at once.
    id: str | None  # None = the key is in a lane, but is not the key of a job.


def new_id() -> str:
    return f"{int(time.time() * 1000):012x}{secrets.token_hex(10)}"


class Keys:
    def __init__(self, name: str) -> None:
        if not 0 < len(to_bytes(name)) <= _NAME_BYTES_MAX or "#" in name:
            raise InvalidRequestError(f"a queue's name has 1 to {_NAME_BYTES_MAX} bytes, and no #")
        self.name = name
        self.prefix = f"{name}#queue/"

    def lane(self, lane: int) -> str:
        kind = "ready" if lane < _LANES_PER_KIND else "delayed"
        return f"{self.prefix}{kind}/{lane % _LANES_PER_KIND:02}/"

    def ready(self, job_id: str) -> str:
        return self.lane(_lane_of(job_id)) + job_id

    def delayed(self, job_id: str, seconds: float) -> str:
        due_ms = math.ceil((time.time() + seconds) * 1000)
        return f"{self.lane(_LANES_PER_KIND + _lane_of(job_id))}{due_ms:012x}/{job_id}"

    def dead(self, job_id: str) -> str:
        return f"{self.prefix}dead/{job_id}"

    def parse(self, key: bytes) -> JobKey | None:
        """None = the key is in no lane."""
        match = _IN_LANE.match(key, len(self.prefix.encode()))
        if match is None:
            return None
        kind, lane, due, job_id = match.groups()
        is_delayed = kind == b"delayed"
        return JobKey(
            _LANES_PER_KIND + int(lane) if is_delayed else int(lane),
            int(due, 16) / 1000 if is_delayed and due else 0,
            job_id.decode() if job_id and is_delayed == bool(due) else None,
        )


def _lane_of(job_id: str) -> int:
    return int(job_id[-2:], 16) % _LANES_PER_KIND


@dataclass(frozen=True)
class Record:
    """The value of a job: a line of JSON, then the payload."""

    payload: bytes
    attempts: int = 0
    postponed: int = 0  # How often the job was given back because its completion was rejected.
    claim_ms: int = 0
    claim: str | None = None
    error: str | None = None
    traceparent: str | None = None

    @property
    def postponed_seconds(self) -> float:
        return min(_POSTPONED_SECONDS_MAX, _POSTPONED_SECONDS_MIN * 2.0 ** (self.postponed - 1))

    def failed(self, error: str) -> "Record":
        readable = error[:ERROR_LENGTH_MAX].encode(errors="replace").decode()
        return replace(self, claim=None, claim_ms=0, error=readable)

    def to_bytes(self) -> bytes:
        header = {name: value for name, value in vars(self).items() if value and name != "payload"}
        return to_json(header) + b"\n" + self.payload


def parse_record(value: bytes) -> Record | None:
    """None = the value is malformed."""
    line, newline, payload = value.partition(b"\n")
    if not newline or len(line) > _HEADER_BYTES_MAX or len(payload) > PAYLOAD_BYTES_MAX:
        return None
    try:
        header = json.loads(line.decode())
    except (ValueError, RecursionError):
        return None
    if not isinstance(header, dict):
        return None
    counts = [header.get(name, 0) for name in ("attempts", "postponed", "claim_ms")]
    texts = [header.get(name) for name in ("claim", "error", "traceparent")]
    if not all(map(_is_count, counts, (ATTEMPTS_MAX, ATTEMPTS_MAX, CLAIM_SECONDS_MAX * 1000))):
        return None
    return Record(payload, *counts, *texts) if all(isinstance(one, str | None) for one in texts) else None


def _is_count(value: object, most: int) -> bool:
    return type(value) is int and 0 <= value <= most
