"""Watches, which resume from their cursor after a failure. Equal watches share one stream."""

import asyncio
import copy
import logging
import time
from collections import deque
from collections.abc import Callable
from urllib.parse import urlencode

from ._errors import AccessDeniedError, KvError, UnavailableError
from ._exchange import SILENCE_SECONDS, WATCH, Call
from ._http import Message, wait_for
from ._process import check_not_forked
from ._session import Session
from ._values import Batch, KeyRange, to_batch
from ._waiting import Signal, back_off, let_others_join

# A watch that falls further behind the others of its stream gets one of its own.
_BATCHES_MAX = 64

# Watches that start together time out together. One reads the stream for all, and the others wait this much longer
# to learn why it has failed.
_REPORT_SECONDS = 0.1

_log = logging.getLogger("kvstore")


def _no_store(cause: str) -> UnavailableError:
    return UnavailableError(f"no store served the watch in time: {cause}")


class _Feed:
    """One stream. Whichever of its watches needs the next batch reads it for all."""

    def __init__(self, session: Session, subject: bytes, cursor: str) -> None:
        self.batches = deque[Batch](maxlen=_BATCHES_MAX)
        self.count = self.watch_count = 0
        self.is_busy = False
        self.changed = Signal()
        self.successor: tuple[_Feed, int] | None = None  # Where its watches continue.
        self.failure: KvError | None = None  # Why it has last failed to open its stream.
        self._session, self._process = session, session.process()
        self._subject, self._cursor = subject, cursor
        self._call: Call | None = None
        self._cluster = session.sites.cluster
        self._has_warned = False

    async def read(self, ends: float, has_left: Callable[[], bool]) -> None:
        """Returns with a batch, at the end, or after a failure that another attempt may get past."""
        try:
            if message := await (self._receive(self._call, ends, has_left) if self._call else self._open(ends)):
                self._add(to_batch(message))
        except BaseException as error:
            # A signal's handler can raise after a batch was taken from the stream. The others resume from the cursor.
            if not isinstance(error, asyncio.CancelledError):
                self.close()
            raise
        finally:
            self.is_busy = False
            self.wake()

    def wake(self) -> None:
        changed, self.changed = self.changed, Signal()
        changed.set()

    def close(self) -> None:
        """Only its reader closes the socket, which an event loop may be watching."""
        if call := self._call:
            call.deadline, self._call = 0, None
            if call.stream:
                call.stream.interrupt()

    async def _open(self, ends: float) -> Message | None:
        session, start = self._session, (self._subject, self._cursor)
        deadline = min(ends, time.monotonic() + session.timeout)
        await let_others_join()
        # It waits for an equal stream to open for at most half of its time, and keeps the rest for its own attempt.
        async with self._process.turn(start, (time.monotonic() + deadline) / 2):
            # A later watch has to see the writes before its start.
            with self._process.lock:
                if not self._cursor and self._process.feeds.get(start) is self:
                    del self._process.feeds[start]
            body = self._subject + b"&" + urlencode({"cursor": self._cursor}).encode()
            call = session.new_call(WATCH, body, timeout=max(deadline - time.monotonic(), 0.001))
            call.deadline, self._call = deadline, call
            try:
                message = await session.run(call)
            except AccessDeniedError as error:
                self.failure = error
                raise
            except UnavailableError as error:
                return self._on_outage(call, error, is_over=time.monotonic() >= ends)
            finally:
                self._call = call if call.stream and self._call else None
        if self._has_warned:
            _log.info("the watch of %r has resumed", self._subject)
        self._cluster, self._has_warned = session.sites.cluster, False
        return message

    def _on_outage(self, call: Call, error: UnavailableError, *, is_over: bool) -> Message | None:
        if self._session.closed.is_set or not self.watch_count:
            return None
        # A very short attempt only times out, which must not replace the cause that an earlier one has found.
        if call.reasons and (call.timeout > _REPORT_SECONDS or not self.failure):
            self.failure = _no_store(call.describe_failures())
        if error.kind == "replaced" or (not self._cursor and time.monotonic() < call.deadline):
            raise error
        if not self._has_warned and not is_over:
            _log.warning("no store serves the watch of %r, retrying: %s", self._subject, error)
        self._has_warned = True
        return None

    async def _receive(self, call: Call, ends: float, has_left: Callable[[], bool]) -> Message | None:
        assert call.stream and call.store and self._cluster
        stream = call.stream
        try:
            while not stream.messages and self._cluster is self._session.sites.cluster:
                if (now := time.monotonic()) >= ends or has_left():
                    return None
                await wait_for([stream], min(ends, stream.moved_at + SILENCE_SECONDS) - now)
                check_not_forked(self._process.pid, "watch")
                stream.advance()
                if not stream.messages and (stream.is_complete or time.monotonic() > stream.moved_at + SILENCE_SECONDS):
                    raise TimeoutError
            if stream.messages and "problem" not in stream.messages[0]:
                return stream.messages.popleft()
        except OSError:
            pass
        if self._call is call and not self._session.closed.is_set:
            self._process.drop_idle(call.store)
            self._cluster.move_past(call.store)
        self.close()
        await self._session.closed.wait(back_off(5))
        return None

    def _add(self, batch: Batch) -> None:
        feeds = self._process.feeds
        with self._process.lock:
            if self.watch_count == 1:
                self.batches.clear()
            self.batches.append(batch)
            self.count += 1
            if feeds.get((self._subject, self._cursor)) is self:
                del feeds[self._subject, self._cursor]
            self._cursor = batch.cursor
            # Streams at the same cursor have the same future.
            if batch.is_current and (other := feeds.setdefault((self._subject, batch.cursor), self)) is not self:
                self.successor = (other, other.count)
                other.watch_count += self.watch_count
                self.close()


class Watch:
    """With a cursor, given or received, it waits through outages. Without one it fails after the client's timeout."""

    def __init__(self, session: Session, bounds: KeyRange, cursor: str | None, seconds: float, **flags: bool) -> None:
        self._session, self._process = session, session.process()
        self._subject = urlencode(bounds._asdict() | {name: "" for name, is_set in flags.items() if is_set}).encode()
        self._cursor = cursor or ""
        self._ends = time.monotonic() + seconds
        self._feed: _Feed | None = None
        self._position = 0
        self._is_closed = self._has_response = False

    async def next(self) -> Batch | None:
        """None = the duration has passed, or the watch or its client is closed."""
        ends = self._ends if self._has_response else self._first_batch_deadline()
        while not (self._is_closed or self._session.closed.is_set):
            check_not_forked(self._process.pid, "watch")
            is_over = ends <= time.monotonic()
            if is_over and self._has_response:
                break
            with self._process.lock:
                feed = self._find_feed()
                if self._position < feed.count:
                    batch = feed.batches[self._position - feed.count]
                    self._position, self._cursor, self._has_response = self._position + 1, batch.cursor, True
                    return Batch(batch.changes.copy(), batch.cursor, batch.is_current, batch.is_folded)
                if is_over:
                    raise copy.copy(feed.failure) or _no_store("no response")
                was_busy, feed.is_busy, changed, earlier_failure = feed.is_busy, True, feed.changed, feed.failure
            if was_busy:
                await changed.wait(ends - time.monotonic() + (0 if self._has_response else _REPORT_SECONDS))
                if isinstance(feed.failure, AccessDeniedError) and feed.failure is not earlier_failure:
                    raise copy.copy(feed.failure)
            else:
                await feed.read(ends, lambda: self._is_closed)
        return None

    def close(self) -> None:
        """Also ends a `next` that is waiting."""
        self._is_closed = True
        self._leave()

    def _first_batch_deadline(self) -> float:
        """A duration that is shorter than a round trip must not look like an outage."""
        now = time.monotonic()
        ends = max(self._ends, now + SILENCE_SECONDS)
        return ends if self._cursor else min(ends, now + self._session.timeout)

    def _find_feed(self) -> _Feed:
        while (feed := self._feed) and feed.successor and self._position == feed.count:
            self._feed, self._position = feed.successor
        if feed and feed.count - self._position <= len(feed.batches):
            return feed
        self._leave()
        feed = _Feed(self._session, self._subject, self._cursor)
        # With a cursor, it needs a first batch of its own, which says whether it is current.
        self._feed = feed = feed if self._cursor else self._process.feeds.setdefault((self._subject, ""), feed)
        self._position = 0
        feed.watch_count += 1
        return feed

    def _leave(self) -> None:
        if self._process is not self._session.process():
            return
        with self._process.lock:
            feed, self._feed = self._feed, None
            while feed:
                feed.watch_count -= 1
                if feed.watch_count == 0:
                    feed.close()
                if feed.is_busy:
                    feed.wake()
                feed = feed.successor and feed.successor[0]
