"""Notes the reads that an asyncio transaction was asked for, so that its commit finds those that were not awaited."""

import inspect
from collections.abc import Coroutine
from functools import WRAPPER_ASSIGNMENTS, partial, update_wrapper
from types import MethodType

Reads = list[Coroutine[object, None, object]]


class _NotedRead(partial[object]):
    """Unlike a plain wrapper, a partial of an `async def` is a coroutine function for inspect and unittest.mock."""

    reads: Reads

    def __call__(self, /, *args: object, **keywords: object) -> object:
        read = super().__call__(*args, **keywords)
        if inspect.iscoroutine(read):
            self.reads.append(read)
        return read


def noting(method: MethodType, reads: Reads) -> MethodType:
    """Returns the same method, which also adds each of its coroutines to the list."""
    noted = _NotedRead(method.__func__)
    update_wrapper(noted, method.__func__, assigned=(*WRAPPER_ASSIGNMENTS, "__code__"))
    noted.reads = reads
    return MethodType(noted, method.__self__)
