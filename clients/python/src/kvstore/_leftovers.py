"""Finds work that a transaction's function has started and not finished, as far as public APIs show it."""

import asyncio
import gc
import inspect
import threading
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Executor, Future
from contextlib import suppress
from functools import partial
from types import CoroutineType, FrameType, FunctionType, MethodType, ModuleType

_NESTING_MAX = 4
_REFERENCES_MAX = 8
_OBJECTS_MAX = 2_000
_ITEMS_MAX = 64

# These refer to much that their holder does not use.
_HUBS = (type, ModuleType, FrameType, threading.Thread, asyncio.Future, asyncio.AbstractEventLoop, Executor)


def returned_work(result: object, transaction: object, levels: int = _NESTING_MAX) -> Iterator[object]:
    """Yields the parts of the result that stand for work which has not succeeded yet."""
    if _is_mock(result):
        return
    if isinstance(result, dict | list | tuple | set | frozenset | deque) and levels > 0:
        parts: Iterable[object] = result.values() if isinstance(result, dict) else result
        for part in parts:
            if not isinstance(part, bytes | str | int):
                yield from returned_work(part, transaction, levels - 1)
    elif _is_work(result, transaction):
        yield result


def running_work(transaction: object, function: object, earlier_threads: list[threading.Thread]) -> str | None:
    """Names a new thread that can reach the transaction, or a task that was given it."""
    for thread in set(threading.enumerate()).difference(earlier_threads):
        is_cancelled = isinstance(thread, threading.Timer) and thread.finished.is_set()
        if not is_cancelled and _leads_to(thread, transaction):
            return "a thread"
    tasks = filter(is_running, asyncio.all_tasks()) if current_task() else ()
    # An older task may share an object on which the function keeps the transaction.
    is_kept = _leads_to((function, getattr(function, "__globals__", None)), transaction)
    holders = (holder for task in tasks for holder in _arguments_of(task.get_coro(), function))
    is_held = any(one is transaction or (not is_kept and _has_attribute(one, transaction)) for one in holders)
    return "a task" if is_held else None


def current_task() -> "asyncio.Task[object] | None":
    try:
        return asyncio.current_task()
    except RuntimeError:  # No event loop runs on this thread.
        return None


def is_running(task: "asyncio.Task[object]") -> bool:
    return not task.done() and not task.cancelling() and task is not current_task()


def _is_mock(value: object) -> bool:
    """A mock poses as an iterator or as its spec, and keeps the arguments of its calls without using them."""
    return hasattr(type(value), "mock_calls")


def _is_work(result: object, transaction: object) -> bool:
    if isinstance(result, Future | asyncio.Future):
        return not result.done() or result.cancelled() or result.exception() is not None
    if inspect.isgenerator(result) and result.__name__ != "<genexpr>":
        return True
    if isinstance(result, Iterator):
        # One that does not refer to the transaction is an ordinary result.
        return _leads_to(result, transaction) or inspect.isawaitable(result)
    return inspect.isawaitable(result) or inspect.isasyncgen(result)


def _arguments_of(call: object, function: object, levels: int = _NESTING_MAX) -> Iterator[object]:
    """Also yields closures, and the arguments of the calls among them."""
    parts: list[object] = []
    if type(call) is CoroutineType:
        code, variables = call.cr_code, inspect.getcoroutinelocals(call)
        count = code.co_argcount + code.co_kwonlyargcount
        count += bool(code.co_flags & inspect.CO_VARARGS) + bool(code.co_flags & inspect.CO_VARKEYWORDS)
        parts = [variables.get(name) for name in code.co_varnames[:count] + code.co_freevars]
    elif type(call) is FunctionType and call is not function:
        with suppress(ValueError):  # A cell is empty.
            parts = [cell.cell_contents for cell in call.__closure__ or ()]
    elif type(call) in (tuple, partial, MethodType):
        parts = gc.get_referents(call)
    for part in parts:
        yield part
        if levels > 1:
            yield from _arguments_of(part, function, levels - 1)


def _has_attribute(holder: object, transaction: object) -> bool:
    """An item of a small collection counts too, such as a keyword argument."""
    if issubclass(type(holder), _HUBS) or (isinstance(holder, dict | list | set) and len(holder) > _ITEMS_MAX):
        return False
    parts = _parts_of(holder)
    parts += [value for one in parts if type(one) is dict and len(one) <= _ITEMS_MAX for value in one.values()]
    return any(part is transaction for part in parts)


def _leads_to(holder: object, transaction: object) -> bool:
    """Follows arguments, closures and attributes, nearest first."""
    seen, level = {id(holder)}, [holder]
    for _ in range(_REFERENCES_MAX):
        parts = [part for one in level for part in _parts_of(one)]
        if any(part is transaction for part in parts):
            return True
        level = []
        for part in filter(gc.is_tracked, parts):
            if len(seen) < _OBJECTS_MAX and id(part) not in seen and not issubclass(type(part), _HUBS):
                seen.add(id(part))
                level.append(part)
    return False


def _parts_of(holder: object) -> list[object]:
    if type(holder) is FunctionType:  # Its globals are left out.
        return [holder.__closure__, holder.__defaults__, holder.__kwdefaults__]
    return [] if _is_mock(holder) else gc.get_referents(holder)
