"""One HTTP/1.1 connection whose responses are lines of JSON. It never blocks, so threads and tasks can both use it."""

import json
import os
import re
import socket
import ssl
import time
from collections import deque
from contextlib import suppress
from typing import Any

from ._waiting import wait_for_sockets

Message = dict[str, Any]

_PIECE_BYTES = 65_536
_HEAD_BYTES_MAX = 65_536
_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_STATUS = re.compile(rb"http/1\.[01] (\d{3})")
_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)")


class ForeignResponseError(OSError):
    """The response is not one of a store's gateway."""


class Connection:
    """`advance` raises OSError when the connection is of no further use."""

    def __init__(self, family: int, machine: Any, host: str, tls: ssl.SSLContext | None) -> None:
        self.messages = deque[Message]()
        self.moved_at = time.monotonic()  # When bytes were last sent or received.
        self.has_sent = self.has_received = self.is_complete = False
        self._pid = os.getpid()
        self._tls, self._host = tls, host
        self._is_connected = self._is_ready = self._is_last = False
        self._wants_write = True
        self._unsent = memoryview(b"")
        self._received, self._line = bytearray(), bytearray()
        self._is_packed = False
        self._packed: Message | None = None  # A line whose raw bytes have not all arrived.
        self._status = 0
        self._left: int | None = None  # Of a body with a length; None = it has chunks.
        self._socket = socket.socket(family, socket.SOCK_STREAM)
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(AttributeError, OSError):  # A large buffer would hide the progress of an upload.
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, _PIECE_BYTES)
        try:
            with suppress(BlockingIOError):
                self._socket.connect(machine)
        except OSError:
            self._socket.close()
            raise

    def __del__(self) -> None:
        if hasattr(self, "_socket"):
            self._socket.close()

    def begin(self, request: bytes, *, is_packed: bool) -> None:
        self._is_packed = is_packed
        self._unsent, self._status, self.moved_at = memoryview(request), 0, time.monotonic()
        self.has_sent = self.has_received = self.is_complete = False
        if self._is_ready:
            self._send()

    def advance(self) -> None:
        """Sends and receives what is possible now."""
        if self._is_ready or self._connect():
            try:
                self._receive()
            except ValueError as error:
                raise ForeignResponseError(f"the response is malformed: {error}") from None
            if self._unsent and not self.is_complete:
                self._send()

    def is_reusable(self) -> bool:
        """The end of a response may follow its last line, and a store may have closed an idle connection."""
        with suppress(OSError):
            self.advance()
            return self.is_complete and not (self._is_last or self._unsent or self._received or self.messages)
        return False

    def interrupt(self) -> None:
        """From any thread. A child process must leave its parent's connection as it is."""
        if self._pid == os.getpid():
            with suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self.interrupt()
        self._socket.close()

    def _connect(self) -> bool:
        if not self._is_connected:
            if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise OSError(code, os.strerror(code))
            try:
                self._socket.getpeername()
            except OSError:
                return False
            self._is_connected, self.moved_at = True, time.monotonic()
            if self._tls is not None:
                self._socket = self._tls.wrap_socket(self._socket, False, False, server_hostname=self._host)
        try:
            if isinstance(self._socket, ssl.SSLSocket):
                self._socket.do_handshake()
        except _WOULD_BLOCK as error:
            self._wants_write = isinstance(error, ssl.SSLWantWriteError)
            return False
        self._is_ready = True
        return True

    def _send(self) -> None:
        with suppress(*_WOULD_BLOCK):
            while self._unsent:
                self._unsent = self._unsent[self._socket.send(self._unsent[:_PIECE_BYTES]) :]
                self.has_sent, self.moved_at = True, time.monotonic()
        self._wants_write = bool(self._unsent)

    def _receive(self) -> None:
        """It stops at a message, so that a slow reader holds its store back."""
        while True:
            try:
                data = self._socket.recv(_PIECE_BYTES)
            except _WOULD_BLOCK:
                return
            if not data:
                raise ConnectionResetError("the connection was closed")
            self.has_received, self.moved_at = True, time.monotonic()
            self._received += data
            if not self.is_complete and (self._status or self._parse_head()):
                self._parse_body()
            if self.messages or len(data) < _PIECE_BYTES // 8:
                return

    def _parse_head(self) -> bool:
        end = self._received.find(b"\r\n\r\n")
        if not b"HTTP/".startswith(self._received[:5]) or (end < 0 and len(self._received) > _HEAD_BYTES_MAX):
            raise ForeignResponseError("the response is not HTTP/1.1")
        if end < 0:
            return False
        head = bytes(self._received[: end + 2]).lower()
        del self._received[: end + 4]
        status, length = _STATUS.match(head), _LENGTH.search(head)
        self._status, self._is_last = int(status[1]) if status else 0, b"connection: close" in head
        if self._status == 204:
            self._received[:0], self._left = b"{}\n", 3
        elif self._status and b"json" in head and (length or b"chunked" in head):
            self._left = int(length[1]) if length else None
        else:
            text = " ".join(self._received[:300].decode("ascii", "replace").split())
            raise ForeignResponseError(f"the response has the status {self._status}: {text!r}")
        return True

    def _parse_body(self) -> None:
        received = self._received
        take = self._take_packed if self._is_packed else self._take_lines
        if self._left is not None:
            take(received[: self._left])
            self._left, self._received = max(0, self._left - len(received)), received[self._left :]
            self.is_complete = self._left == 0
            return
        while not self.is_complete and (end := received.find(b"\r\n")) >= 0:
            size = int(received[:end].partition(b";")[0], 16)
            if len(received) < end + size + 4:
                return
            take(received[end + 2 : end + 2 + size])
            del received[: end + size + 4]
            self.is_complete = size == 0

    def _take_lines(self, text: bytearray) -> None:
        self._line += text
        if (end := text.rfind(b"\n")) >= 0:
            end += len(self._line) - len(text)
            lines = self._line[:end].decode().strip()
            del self._line[: end + 1]
            # An empty line is a heartbeat.
            if "\n" in lines:
                lines = ",".join(filter(None, lines.split("\n")))
            self._deliver(json.loads(f"[{lines}]"))

    def _take_packed(self, data: bytearray) -> None:
        """The raw bytes that follow a line become its field "bytes"."""
        self._line += data
        while True:
            if self._packed is None:
                if (end := self._line.find(b"\n")) < 0:
                    return
                self._packed = json.loads(self._line[:end]) if end else None  # An empty line is a heartbeat.
                del self._line[: end + 1]
            elif len(self._line) >= (size := self._packed.get("raw", 0)):
                self._packed["bytes"] = bytes(memoryview(self._line)[:size])
                del self._line[:size]
                self._deliver([self._packed])
                self._packed = None
            else:
                return

    def _deliver(self, lines: list[Message]) -> None:
        self.messages += lines if self._status < 400 else [{"problem": one} for one in lines]


async def wait_for(connections: list[Connection], seconds: float) -> None:
    """Returns when one of them may advance."""
    readers = [one._socket.fileno() for one in connections]
    await wait_for_sockets(readers, [one._socket.fileno() for one in connections if one._wants_write], seconds)
