"""Finds work that a transaction's function has started and not finished."""

import asyncio
import inspect
import sys
import threading
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from types import FrameType

_NESTING_MAX = 4


def returned_work(result: object, transaction: object, levels: int = _NESTING_MAX) -> Iterator[object]:
    """Yields the parts of the result that stand for work which has not succeeded yet."""
    if isinstance(result, dict | list | tuple | set) and levels > 0:
        parts: Iterable[object] = result.values() if isinstance(result, dict) else result
        for part in parts:
            yield from returned_work(part, transaction, levels - 1)
    elif _is_work(result, transaction):
        yield result


def running_work(transaction: object) -> str | None:
    """Names another thread or task that has the transaction as an argument or in its closure."""
    for thread, innermost in sys._current_frames().items():
        if thread != threading.get_ident() and any(_takes(frame, transaction) for frame in _callers_of(innermost)):
            return "a thread"
    for task in _other_tasks():
        if is_running(task) and any(_takes(frame, transaction) for frame in _awaited_by(task)):
            return "a task"
    return None


def current_task() -> "asyncio.Task[object] | None":
    try:
        return asyncio.current_task()
    except RuntimeError:  # No event loop runs on this thread.
        return None


def is_running(task: "asyncio.Task[object]") -> bool:
    return not task.done() and not task.cancelling() and task is not current_task()


def _is_work(result: object, transaction: object) -> bool:
    if isinstance(result, Future):
        return not result.done() or result.cancelled() or result.exception() is not None
    if inspect.isgenerator(result):
        # A generator expression that does not refer to the transaction is an ordinary result.
        variables = inspect.getgeneratorlocals(result).values()
        return result.__name__ != "<genexpr>" or any(variable is transaction for variable in variables)
    return inspect.isawaitable(result) or inspect.isasyncgen(result)


def _other_tasks() -> "set[asyncio.Task[object]]":
    return set() if current_task() is None else asyncio.all_tasks()


def _callers_of(frame: FrameType | None) -> Iterator[FrameType]:
    while frame is not None:
        yield frame
        frame = frame.f_back


def _awaited_by(task: "asyncio.Task[object]") -> Iterator[FrameType]:
    awaited: object = task.get_coro()
    while inspect.iscoroutine(awaited) and awaited.cr_frame is not None:
        yield awaited.cr_frame
        awaited = awaited.cr_await


def _takes(frame: FrameType, transaction: object) -> bool:
    """Other variables are left out: a caller may keep the transaction there without using it."""
    code = frame.f_code
    names = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount] + code.co_freevars
    variables = frame.f_locals if names else {}
    return any(variables.get(name) is transaction for name in names)
