"""Opens gRPC channels to one address, and closes those that are still in use with their client."""

import time
import weakref
from contextlib import suppress

import grpc

from ._credentials import PemFiles
from ._exit import outlive_exit
from ._process import CONNECT_SECONDS_MAX, process

_OPTIONS = [
    ("grpc.max_receive_message_length", 32 << 20),
    ("grpc.enable_http_proxy", 0),
    # A new channel must not inherit the connection or the backoff of an old one.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    # Despite its name, this is the timeout for connecting.
    ("grpc.min_reconnect_backoff_ms", CONNECT_SECONDS_MAX * 1000),
]


class Channels:
    def __init__(self, address: str, pem_files: PemFiles | None, machine: str | None) -> None:
        self.last_opened = 0.0
        self._address = address
        self._pem_files = pem_files
        self._machine = machine
        self._in_use = weakref.WeakSet[grpc.Channel]()
        self._is_closed = False

    def close(self) -> None:
        self._is_closed = True
        # The last channel can be collected at any moment, so only the pop shows whether one is left.
        with process.calling_grpc(), suppress(KeyError):
            while True:
                self._in_use.pop().close()

    def open(self, more_options: list[tuple[str, int]]) -> grpc.Channel:
        channel = outlive_exit(process.open(lambda: self._create(more_options)))
        self._in_use.add(channel)
        self.last_opened = time.monotonic()
        if self._is_closed:
            channel.close()
        return channel

    def _create(self, more_options: list[tuple[str, int]]) -> grpc.Channel:
        target = self._address
        options: list[tuple[str, int | str]] = [*_OPTIONS, *more_options]
        if self._machine is not None:
            port = self._address.rpartition(":")[2]
            target = f"ipv6:[{self._machine}]:{port}" if ":" in self._machine else f"ipv4:{self._machine}:{port}"
            # The store's certificate is checked against the name.
            options += [("grpc.default_authority", self._address), ("grpc.ssl_target_name_override", self._address)]
        if self._pem_files is None:
            return grpc.insecure_channel(target, options)
        return grpc.secure_channel(target, grpc.ssl_channel_credentials(*self._pem_files), options)
