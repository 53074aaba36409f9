"""Finds work that a transaction's function has started and not finished."""

import asyncio
import gc
import inspect
import sys
import threading
import traceback
import weakref
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor, Future
from contextvars import Context, ContextVar
from functools import partial
from types import CellType, FrameType, FunctionType, MethodType, ModuleType

_NESTING_MAX = 4
_REFERENCES_MAX = 8
_OBJECTS_MAX = 2_000

# These refer to much that their holder does not use.
_HUBS = (type, ModuleType, FrameType, threading.Thread, asyncio.Future, asyncio.AbstractEventLoop, Executor, Context)

# Tasks and callbacks inherit it, which tells whose they are.
_current_run = ContextVar["FunctionRun | None"]("kvstore.transaction", default=None)

# While functions run, their loop reports new tasks and timers: a search for them would visit all older ones too.
_STARTERS = ("create_task", "call_soon", "call_at")
_running: dict[object, tuple[dict[int, "FunctionRun"], dict[str, object]]] = {}


class FunctionRun:
    """One call of a transaction's function. Create it before the call, and enter it for the call."""

    def __init__(self, function: object, transaction: object) -> None:
        self._function = function
        self._transaction_id = id(transaction)
        self._earlier_threads = threading.enumerate()
        self._loop = task.get_loop() if (task := current_task()) else None
        self.started: list[weakref.ref[object]] = []

    def __enter__(self) -> None:
        self._token = _current_run.set(self)
        if hasattr(loop := self._loop, "__dict__"):
            runs, replaced = _running.setdefault(loop, ({}, {}))
            for name in () if runs else _STARTERS:
                replaced[name] = vars(loop).get(name)
                setattr(loop, name, partial(_start, runs, getattr(loop, name)))
            runs[self._transaction_id] = self

    def __exit__(self, *_: object) -> None:
        runs, _replaced = _running.get(self._loop, ({}, {}))
        if runs.pop(self._transaction_id, None) and not runs:
            for name, method in _running.pop(self._loop)[1].items():
                if getattr(vars(self._loop).get(name), "func", None) is _start:
                    delattr(self._loop, name)
                    vars(self._loop).update({name: method} if method else {})
        _current_run.reset(self._token)

    def running_work(self, transaction: object) -> str | None:
        """Names a thread or task that can still use the transaction."""
        if any(thread != threading.get_ident() and _takes(frame, transaction) for thread, frame in _frames()):
            return "a thread"
        if any(_leads_to(call, transaction) for call in self._calls_of_new_threads()):
            return "a thread"

        # A pool's call may be older than this run, and belong to an object on which the function keeps its transaction.
        owners = _owners_of(self._function)
        if any(_leads_to(call, transaction, avoiding=owners) for call in _calls_of_pools()):
            return "a thread"
        return "a task" if any(_leads_to(call, transaction) for call in self._calls_of_event_loop()) else None

    def _calls_of_new_threads(self) -> Iterator[object]:
        for thread in set(threading.enumerate()).difference(self._earlier_threads):
            if not (isinstance(thread, threading.Timer) and thread.finished.is_set()):
                yield vars(thread)

    def _calls_of_event_loop(self) -> Iterator[object]:
        for work in (reference() for reference in self.started):
            if isinstance(work, asyncio.Task) and is_running(work):
                yield from (work.get_coro(), getattr(work, "_callbacks", None))
            elif getattr(work, "_scheduled", False):
                yield work

        # Other loops than asyncio's own do not show their callbacks.
        ready = list(getattr(self._loop, "_ready", ()))
        yield from (callback for callback in ready if callback._context.get(_current_run) is self)


def _start(runs: dict[int, FunctionRun], method: Callable[..., object], /, *args: object, **keywords: object) -> object:
    """Work belongs to the run that starts it, and a task also to the runs whose transactions it takes."""
    started = method(*args, **keywords)

    # A task that was made without create_task shows itself by its first step.
    work = getattr(args[0], "__self__", started) if len(args) == 1 else started
    if isinstance(work, (asyncio.Task, asyncio.TimerHandle)):
        taken = gc.get_referents(work.get_coro()) if isinstance(work, asyncio.Task) else []
        taken += gc.get_referents(*(part for part in taken if type(part) in (CellType, tuple)))
        for run in (_current_run.get(), *map(runs.get, map(id, taken))):
            if run is not None and runs.get(run._transaction_id) is run:
                run.started.append(weakref.ref(work))
    return started


def returned_work(result: object, transaction: object, levels: int = _NESTING_MAX) -> Iterator[object]:
    """Yields the parts of the result that stand for work which has not succeeded yet."""
    if _is_mock(result):
        return
    if isinstance(result, dict | list | tuple | set | frozenset | deque) and levels > 0:
        parts: Iterable[object] = result.values() if isinstance(result, dict) else result
        for part in parts:
            yield from returned_work(part, transaction, levels - 1)
    elif _is_work(result, transaction):
        yield result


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


def _calls_of_pools() -> Iterator[object]:
    """Yields the unfinished calls of thread pools, except the one that runs the transaction."""
    workers = {
        thread: frame
        for thread, frame in _frames()
        if frame.f_code.co_name == "_worker" and frame.f_globals.get("__name__") == "concurrent.futures.thread"
    }

    # The queues come first, so that a call which a worker takes meanwhile is not missed.
    items = gc.get_referents(*{frame.f_locals.get("work_queue") for frame in workers.values()})
    items += gc.get_referents(*(part for part in items if isinstance(part, list)))
    items += [frame.f_locals.get("work_item") for thread, frame in workers.items() if thread != threading.get_ident()]
    for item in items:
        future = getattr(item, "future", None)
        if isinstance(future, Future) and not future.done():
            yield item


def _owners_of(function: object, levels: int = _NESTING_MAX) -> list[object]:
    """The objects that the function and its helpers have had since before its call."""
    owners = _used_by(function)
    helpers = [owner for owner in owners if levels > 1 and isinstance(owner, partial | MethodType | FunctionType)]
    return owners + [owner for helper in helpers for owner in _owners_of(helper, levels - 1)]


def _used_by(function: object) -> list[object]:
    """The function's `self`, its closure and its globals."""
    if _is_mock(function):
        return []
    if isinstance(function, partial):
        return [*function.args, *function.keywords.values(), *_used_by(function.func)]
    if isinstance(function, MethodType):
        return [function.__self__, *_used_by(function.__func__)]
    if not isinstance(function, FunctionType):
        return [function]
    names = function.__code__.co_names
    return [*gc.get_referents(*function.__closure__ or ()), *(function.__globals__.get(name) for name in names)]


def _leads_to(call: object, transaction: object, avoiding: Iterable[object] = ()) -> bool:
    """Follows arguments, closures and attributes, nearest first."""
    seen = {id(call), *map(id, avoiding)}
    level = [call]
    for _ in range(_REFERENCES_MAX):
        parts = [part for holder in level for part in _parts_of(holder)]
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


def _frames() -> Iterator[tuple[int, FrameType]]:
    """Yields the frames of all threads, each with its thread."""
    for thread, innermost in sys._current_frames().items():
        yield from ((thread, frame) for frame, _ in traceback.walk_stack(innermost))


def _takes(frame: FrameType, transaction: object) -> bool:
    """Other variables are left out: a caller may keep the transaction there without using it."""
    code = frame.f_code
    names = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount] + code.co_freevars
    variables = frame.f_locals if names else {}
    return any(variables.get(name) is transaction for name in names)
