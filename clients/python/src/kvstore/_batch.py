"""Batches, which are sent as transactions without reads, so that their keys may be in any regions."""

from collections.abc import Iterator
from typing import Self

from ._errors import BatchError, InvalidRequestError, KvError
from ._exchange import Route
from ._session import Session
from ._values import Data, Duration, Entry, Write, condition_of, field_of, to_bytes

_TRANSACT = Route("POST /v1/transact?")

# The count of mutations, and their bytes.
_ATOMIC_MAX = (10_000, 8 << 20)
_PART_MAX = (1000, 3 << 20)


class WriteBatch:
    """Mutations that take effect in order. Up to 10,000 of them and 8 MiB are atomic; more are sent in parts."""

    def __init__(self) -> None:
        self._mutations: list[tuple[bytes, int]] = []  # As JSON, and with its key and value bytes.
        self._has_condition = False

    def __len__(self) -> int:
        return len(self._mutations)

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> Self:
        """Adds a put."""
        return self._add(Write.put(key, value, ttl, keep_ttl))

    def delete(self, key: Data) -> Self:
        """Adds a delete."""
        return self._add(Write(b"delete", to_bytes(key)))

    def require(self, key: Data, expected: Entry | Data | None) -> Self:
        """Writes nothing unless the key has the entry's revision, has the value, or is absent (None)."""
        check = b'{"op":"check",%b,%b}' % (field_of(b"key", key), condition_of(expected))
        self._mutations.append((check, len(to_bytes(key))))
        self._has_condition = True
        return self

    def _add(self, write: Write) -> Self:
        self._mutations.append((write.to_json() + b"}", len(write.key) + len(write.value or b"")))
        return self

    def _parts(self, count_max: int, bytes_max: int) -> Iterator[list[bytes]]:
        part: list[bytes] = []
        byte_count = 0
        for text, size in self._mutations:
            if part and (len(part) == count_max or byte_count + size > bytes_max):
                yield part
                part, byte_count = [], 0
            part.append(text)
            byte_count += size
        if part:
            yield part


async def send_batch(session: Session, batch: WriteBatch) -> bool:
    if not isinstance(batch, WriteBatch):
        raise TypeError(f"batch takes a WriteBatch, not {type(batch).__name__}")
    if len(parts := list(batch._parts(*_ATOMIC_MAX))) > 1:
        if batch._has_condition:
            raise InvalidRequestError("a batch with a condition has to be atomic: at most 10,000 mutations and 8 MiB")
        parts = list(batch._parts(*_PART_MAX))
    applied = 0
    for part in parts:
        try:
            if "problem" in await session.call(_TRANSACT, b'{"operations":[%b]}' % b",".join(part), once=True):
                return False
        except KvError as cause:
            if not applied:
                raise
            error = BatchError(f"the batch failed after its first {applied} mutations: {cause}")
            error.applied, error.kind = applied, cause.kind
            raise error from cause
        applied += len(part)
    return True
