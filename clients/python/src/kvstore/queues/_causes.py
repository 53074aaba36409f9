"""Describes a handler's failure within the length that a job keeps."""

import traceback
from collections.abc import Iterator
from itertools import islice

_LENGTH_MAX = 2000
_CAUSES_MAX = 10
_CAUSED_BY = "\ncaused by "


def describe(failure: BaseException) -> str:
    """Each cause has its share of the length. The stacks follow, the innermost cause's first."""
    causes = list(islice(_causes_of(failure), _CAUSES_MAX))
    share = _LENGTH_MAX // len(causes) - len(_CAUSED_BY)
    lines = ["".join(traceback.format_exception_only(cause)).strip()[:share] for cause in causes]
    frames = [frame for cause in reversed(causes) for frame in traceback.format_tb(cause.__traceback__)]
    return "".join([_CAUSED_BY.join(lines), "\n", *frames])[:_LENGTH_MAX].encode(errors="replace").decode()


def _causes_of(failure: BaseException) -> Iterator[BaseException]:
    yield failure
    earlier = failure.__cause__ or (None if failure.__suppress_context__ else failure.__context__)
    members = failure.exceptions if isinstance(failure, BaseExceptionGroup) else ()
    for cause in members or ([] if earlier is None else [earlier]):
        yield from _causes_of(cause)
