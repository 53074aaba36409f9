"""Sends the small calls of one turn of an event loop in one gRPC call, which costs Python more than anything else.

Each keeps its own outcome and retries, and none waits for another's response.
"""

import asyncio
import time
from contextlib import suppress
from dataclasses import dataclass, field

import grpc

from ._credentials import Headers
from ._exit import outlive_exit
from ._failure import INTERRUPTED, NO_RESPONSE, Failure, from_trailers, to_failure
from ._process import process
from ._proto import kv_pb2 as pb
from ._spare_threads import SpareThreads

# The results of a group are parsed already.
Response = bytes | pb.GetResponse | pb.WriteResponse

# None = nothing was done, and the call has to be sent alone.
Outcome = Response | Failure | None

# A write without these bytes has no such mutation, and need not be parsed.
_GET_AND_PUT = pb.Mutation(kind=pb.MUTATION_KIND_GET_AND_PUT).SerializeToString()

_BODY_BYTES_MAX = 4096
_CALLS_MIN = 4
_CALLS_MAX = 64

# After a failed stream. A proxy may not know the call.
_PAUSE_SECONDS = 10

# Each has a thread.
_STREAMS_MAX = 256

# Interrupted calls are sent again alone, so that the next cancellation does not interrupt them too.
_PAUSE_AFTER_CANCEL_SECONDS = 0.2

_readers = SpareThreads("kvstore-multiplex", idle_seconds=0.1)


def may_multiplex(method: str, body: bytes, identity: Headers) -> bool:
    """A group may have to be retried. A range delete cannot be, and a retry may lose a key's previous value."""
    if len(body) > _BODY_BYTES_MAX:
        return False
    if method == "Write" and identity:
        if _GET_AND_PUT not in body:
            return True
        return all(one.kind != pb.MUTATION_KIND_GET_AND_PUT for one in pb.WriteRequest.FromString(body).mutations)
    return method == "Get"


@dataclass
class _Streams:
    paused_until: float = 0.0
    open: set[grpc.Call] = field(default_factory=set)

    def pause(self, seconds: float) -> None:
        self.paused_until = max(self.paused_until, time.monotonic() + seconds)


class Multiplexer:
    """Of one seed. Each group is used only by its own event loop."""

    def __init__(self) -> None:
        self._open: dict[tuple[object, ...], Group] = {}
        self._streams = _Streams()

    def join(self, channel: grpc.Channel, headers: Headers, seconds: float) -> "Group | None":
        """Returns the group for one call, which has to be sent at once. None = the call has to be sent alone."""
        if time.monotonic() < self._streams.paused_until:
            return None
        loop = asyncio.get_running_loop()
        key = (loop, channel, int(10 * seconds + 0.5), *headers)
        group = self._open.get(key)
        if group is None or len(group.waiters) == _CALLS_MAX:
            group = self._open[key] = Group(loop, self._streams)
            loop.call_soon(self._open.pop, key, None)
            loop.call_soon(group.start, channel, headers, seconds)
        return group


class Group:
    def __init__(self, loop: asyncio.AbstractEventLoop, streams: _Streams) -> None:
        self.waiters: list[asyncio.Future[Outcome]] = []
        self._loop = loop
        self._streams = streams
        self._unanswered_writes: set[int] = set()
        self._request = pb.MultiplexRequest()
        self._stream: grpc.Call | None = None
        self._timer: asyncio.TimerHandle | None = None

    async def send(self, method: str, body: bytes, identity: Headers) -> Outcome:
        """`identity` is empty, or has the idempotency key and the time of the first attempt."""
        try:
            return await self._add(method, body, identity)
        except asyncio.CancelledError:
            self._stop_if_unwanted()
            raise

    def cancel(self) -> None:
        """Fails the calls that have no result yet. Safe from any thread."""
        if self._stream is not None:
            self._stream.cancel()

    def _add(self, method: str, body: bytes, identity: Headers) -> asyncio.Future[Outcome]:
        call = self._request.calls.add()
        request = call.get if method == "Get" else call.write
        request.SetInParent()
        request.MergeFromString(body)
        if identity:
            (_, call.idempotency_key), (_, call.first_sent) = identity
            self._unanswered_writes.add(len(self.waiters))
        self.waiters.append(self._loop.create_future())
        return self.waiters[-1]

    def start(self, channel: grpc.Channel, headers: Headers, seconds: float) -> None:
        is_worth_a_thread = len(self.waiters) >= _CALLS_MIN and len(self._streams.open) < _STREAMS_MAX
        if not is_worth_a_thread or any(waiter.cancelled() for waiter in self.waiters):
            self._end(None)
            return
        # gRPC outlasts its deadline until the request is written.
        self._timer = self._loop.call_later(seconds, self._end, NO_RESPONSE)
        try:
            with process.calling_grpc():
                send = channel.unary_stream("/kv.v1.Gateway/Multiplex")
                self._stream = outlive_exit(send(self._request.SerializeToString(), timeout=seconds, metadata=headers))
            _readers.run(self._read(self._stream))
        except (ValueError, RuntimeError) as error:  # The channel is closed, or no thread can be started.
            is_unsent = str(error).startswith("Cannot invoke RPC")
            self._fail(Failure("unreachable" if is_unsent else "in_doubt", str(error)))

    def _stop_if_unwanted(self) -> None:
        if all(waiter.done() for waiter in self.waiters):
            self._end(None)
        elif self._stream is not None and any(self.waiters[index].cancelled() for index in self._unanswered_writes):
            # The store would keep retrying that write, which could then overwrite its caller's next one.
            self._streams.pause(_PAUSE_AFTER_CANCEL_SECONDS)
            self._end(INTERRUPTED)

    async def _read(self, stream: grpc.Call) -> None:
        """Runs in its own thread, because a read of gRPC blocks."""
        failure = Failure("in_doubt", "the connection was closed")
        with suppress(RuntimeError), process.calling_grpc():  # The event loop may be closed.
            self._streams.open.add(stream)
            try:
                for message in stream:
                    self._loop.call_soon_threadsafe(self._deliver, message)
            except grpc.RpcError as error:
                failure = to_failure(error)
            except ValueError:
                pass
            finally:
                self._streams.open.discard(stream)
            self._loop.call_soon_threadsafe(self._fail, failure)

    def _deliver(self, message: bytes) -> None:
        for result in pb.MultiplexResponse.FromString(message).results:
            self._unanswered_writes.discard(result.index)
            waiter = self.waiters[result.index]
            if not waiter.done():
                waiter.set_result(_outcome_of(result))

    def _fail(self, failure: Failure) -> None:
        """Ends the calls without a result. If the store has rejected the whole group, each is sent again alone."""
        if not all(waiter.done() for waiter in self.waiters):
            self._streams.pause(_PAUSE_SECONDS)
        self._end(failure if failure.kind in ("in_doubt", "unreachable") else None)

    def _end(self, outcome: Outcome) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._stream is not None:
            self._stream.cancel()
        for waiter in self.waiters:
            if not waiter.done():
                waiter.set_result(outcome)


def _outcome_of(result: pb.MultiplexedResult) -> Outcome:
    kind = result.WhichOneof("outcome")
    if kind == "get":
        return result.get
    if kind == "write":
        return result.write
    return from_trailers(result.failure.message, dict(result.failure.trailers))
