"""How a transaction's buffered writes change what it reads."""

import re

from ._errors import WrongValueError
from ._proto import kv_pb2 as pb
from ._values import Entry

Writes = dict[bytes, list[pb.Mutation]]


def replaces(write: pb.Mutation) -> bool:
    """Whether the key's value and TTL afterwards do not depend on those before."""
    return write.kind in (pb.MUTATION_KIND_PUT, pb.MUTATION_KIND_PUT_EXPIRING, pb.MUTATION_KIND_DELETE)


def after_writes(row: Entry | None, writes: list[pb.Mutation], *, keys_only: bool = False) -> Entry | None:
    for write in writes:
        if write.kind == pb.MUTATION_KIND_DELETE:
            row = None
            continue
        ttl = row.ttl if row and not replaces(write) else write.ttl_ms / 1000 or None
        row = Entry(write.key, b"" if keys_only else _value_after(row, write), 0, ttl)
    return row


def _value_after(row: Entry | None, write: pb.Mutation) -> bytes:
    if write.kind == pb.MUTATION_KIND_APPEND and row:
        return row.value + write.value
    if write.kind != pb.MUTATION_KIND_ADD:
        return write.value
    if row and not re.fullmatch(rb"[-+]?\d{1,20}", row.value):
        raise WrongValueError(f"the value of {write.key!r} is not a 64-bit decimal integer, which an add needs")
    return b"%d" % (write.number + (int(row.value) if row else 0))
