"""Batches, which are sent as transactions without reads, so that their keys may be in any regions."""

from collections.abc import Iterator
from typing import Self

from ._connection import Connection
from ._errors import BatchError, InvalidRequestError, KvError
from ._proto import kv_pb2 as pb
from ._values import Data, Duration, Entry, condition_of, delete_of, put_of

_PART_MUTATIONS_MAX = 1000
_PART_BYTES_MAX = 3 << 20


class WriteBatch:
    """Mutations that take effect in order. Up to 1,000 of them and 3 MiB are atomic; more are sent in such parts."""

    def __init__(self) -> None:
        self._mutations: list[pb.Mutation] = []

    def __len__(self) -> int:
        return len(self._mutations)

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None, keep_ttl: bool = False) -> Self:
        """Adds a put."""
        self._mutations.append(put_of(key, value, ttl, keep_ttl))
        return self

    def delete(self, key: Data) -> Self:
        """Adds a delete."""
        self._mutations.append(delete_of(key))
        return self

    def require(self, key: Data, expected: Entry | Data | None) -> Self:
        """Writes nothing unless the key has the entry's revision, has the value, or is absent (None)."""
        self._mutations.append(condition_of(key, expected))
        return self


async def send_batch(connection: Connection, batch: WriteBatch) -> bool:
    if not isinstance(batch, WriteBatch):
        raise TypeError(f"batch takes a WriteBatch, not {type(batch).__name__}")
    parts = list(_parts_of(batch._mutations))
    if len(parts) > 1 and any(one.kind == pb.MUTATION_KIND_CHECK for one in batch._mutations):
        raise InvalidRequestError("a batch with a condition has to be atomic: at most 1,000 mutations and 3 MiB")
    applied = 0
    for part in parts:
        try:
            response = await connection.call(
                "Transact", pb.TransactRequest(mutations=part), pb.TransactResponse, once=True
            )
        except KvError as cause:
            if not applied:
                raise
            error = BatchError(f"the batch failed after its first {applied} mutations: {cause}")
            error.applied = applied
            error.kind = cause.kind
            raise error from cause
        if response.outcome != pb.WRITE_OUTCOME_APPLIED:
            return False
        applied += len(part)
    return True


def _parts_of(mutations: list[pb.Mutation]) -> Iterator[list[pb.Mutation]]:
    part: list[pb.Mutation] = []
    byte_count = 0
    for mutation in mutations:
        size = mutation.ByteSize()
        if part and (len(part) == _PART_MUTATIONS_MAX or byte_count + size > _PART_BYTES_MAX):
            yield part
            part, byte_count = [], 0
        part.append(mutation)
        byte_count += size
    if part:
        yield part
