"""Calls to kv.v1.Gateway: failover between the seeds, and retries that take effect once."""

import math
import random
import re
import secrets
import ssl
import time
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

import grpc
from google.protobuf.message import Message

from ._errors import AccessDeniedError, InDoubtError, InvalidRequestError, KvError, UnavailableError, WrongValueError
from ._proto import kv_pb2 as pb

R = TypeVar("R", bound=Message)

# A store that is frozen costs one such attempt. Each round through the seeds allows twice as long.
_ATTEMPT_SECONDS = 2.5

_OPTIONS = [
    ("grpc.max_receive_message_length", 32 << 20),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5000),
    ("grpc.http2.ping_timeout_ms", 5000),
    ("grpc.http2.max_pings_without_data", 0),
]

_FINAL: dict[str, type[KvError]] = {
    "invalid": InvalidRequestError,
    "unauthenticated": AccessDeniedError,
    "denied": AccessDeniedError,
    "wrong_value": WrongValueError,
    "corrupt": KvError,
    "disk_full": KvError,
}


@dataclass(frozen=True)
class Tls:
    """PEM files: the cluster's CA (None = the default ones), and optionally the client's certificate and key."""

    ca_file: str | Path | None = None
    cert_file: str | Path | None = None
    key_file: str | Path | None = None


class Connection:
    def __init__(
        self, seeds: Sequence[str], timeout: float, tls: Tls | None, token: str | Callable[[], str] | None
    ) -> None:
        if not seeds or not all(re.fullmatch(r"[^/\s]+:\d{1,5}", seed) for seed in seeds):
            raise InvalidRequestError(f"seeds are addresses such as 10.0.0.1:7400, not {seeds}")
        self.timeout = timeout
        self._seeds = seeds
        self._token = token
        self._channels = [_open(seed, tls) for seed in seeds]
        self._current = random.randrange(len(seeds))
        self._clock_offset_ms = 0
        self._is_closed = False

    def close(self) -> None:
        self._is_closed = True
        for channel in self._channels:
            channel.close()

    def write(self, *mutations: pb.Mutation, timeout: float | None = None) -> pb.WriteResponse:
        return self.call("Write", pb.WriteRequest(mutations=mutations), pb.WriteResponse, once=True, timeout=timeout)

    def call(
        self, method: str, request: Message, result: type[R], *, once: bool = False, timeout: float | None = None
    ) -> R:
        timeout = self.timeout if timeout is None else timeout
        deadline, body = time.monotonic() + timeout, request.SerializeToString()
        identity = self._new_identity() if once else []
        # Read once: a token function that failed during a retry would hide that the write is in doubt.
        credentials = self._credentials()
        in_doubt, failures, attempt = False, dict[str, str](), 0
        while (left := deadline - time.monotonic()) > 0 and not self._is_closed:
            index = self._current
            seconds = min(left, min(_ATTEMPT_SECONDS, timeout / 2) * 2 ** min(attempt // len(self._seeds), 5))
            try:
                send = self._channels[index].unary_unary(f"/kv.v1.Gateway/{method}")
                return result.FromString(send(body, timeout=seconds, metadata=identity + credentials))
            except grpc.RpcError as error:
                kind, failures[self._seeds[index]], trailers = _explain(error)
                if kind in _FINAL and not in_doubt:
                    raise _FINAL[kind](failures[self._seeds[index]]) from None
            if in_doubt and (kind in _FINAL or kind == "first_sent"):
                if kind == "wrong_value":
                    raise WrongValueError(failures[self._seeds[index]])
                break
            if kind == "first_sent":
                self._clock_offset_ms = int(trailers["kv-time"]) - time.time_ns() // 1_000_000
                identity = self._new_identity()
            in_doubt |= once and kind == "in_doubt"
            attempt += 1
            self._fail_over(index, attempt, trailers, deadline)
        reasons = "the client is closed" if self._is_closed else "; ".join(map(": ".join, failures.items()))
        if in_doubt:
            raise InDoubtError(f"the write may have taken effect: {reasons}")
        raise UnavailableError(f"no store served the request within {timeout:g} s: {reasons}")

    def watch(self, request: pb.WatchRequest, deadline: float) -> Generator[pb.WatchResponse, None, None]:
        """Ends at the deadline, or when the client is closed. Once it has a response, it waits through outages."""
        attempt, first_due = 0, time.monotonic() + self.timeout
        while (left := deadline - time.monotonic()) > 0 and not self._is_closed:
            index = self._current
            stream = self._channels[index].unary_stream("/kv.v1.Gateway/Watch")(
                request.SerializeToString(), timeout=None if left == math.inf else left, metadata=self._credentials()
            )
            try:
                for response in map(pb.WatchResponse.FromString, stream):
                    request.cursor, attempt, first_due = response.cursor, 0, math.inf
                    yield response
            except grpc.RpcError as error:
                kind, reason, trailers = _explain(error)
                if kind in _FINAL or time.monotonic() > first_due:
                    raise _FINAL.get(kind, UnavailableError)(reason) from None
                attempt += 1
                self._fail_over(index, attempt, trailers, deadline)
            finally:
                stream.cancel()

    def _fail_over(self, index: int, attempt: int, trailers: dict[str, str], deadline: float) -> None:
        self._current = (index + 1) % len(self._seeds)
        pushback = int(trailers.get("grpc-retry-pushback-ms", 0)) / 1000
        time.sleep(max(0, min(pushback + back_off(attempt), deadline - time.monotonic())))

    def _new_identity(self) -> list[tuple[str, str]]:
        now_ms = time.time_ns() // 1_000_000 + self._clock_offset_ms
        return [("idempotency-key", secrets.token_hex(16)), ("kv-first-sent", str(now_ms))]

    def _credentials(self) -> list[tuple[str, str]]:
        token = self._token() if callable(self._token) else self._token
        if token is None:
            return []
        # gRPC would quote an invalid header in its error.
        if not re.fullmatch(r"[!-~]{1,256}", token := token.lstrip("\ufeff").strip()):
            raise InvalidRequestError("a token is one word of 1 to 256 ASCII characters")
        return [("authorization", f"Bearer {token}")]


def back_off(attempt: int) -> float:
    return random.uniform(0, 0.002 * 2 ** min(attempt, 8))


def _open(seed: str, tls: Tls | None) -> grpc.Channel:
    if tls is None:
        return grpc.insecure_channel(seed, _OPTIONS)
    files = (tls.ca_file, tls.key_file or tls.cert_file, tls.cert_file)
    credentials = grpc.ssl_channel_credentials(*(Path(file).read_bytes() if file else None for file in files))
    # gRPC reports an unusable file only as a failure to connect.
    try:
        context = ssl.create_default_context(cafile=tls.ca_file)
        if tls.cert_file or tls.key_file:
            context.load_cert_chain(tls.cert_file or "", tls.key_file, password="")
    except OSError as error:
        raise InvalidRequestError(
            f"{tls} needs PEM files in ASCII, and the certificate's unencrypted key: {error}"
        ) from None
    return grpc.secure_channel(seed, credentials, _OPTIONS)


def _explain(error: grpc.RpcError) -> tuple[str, str, dict[str, str]]:
    """The kind of a failure, its reason and its trailers. Unless a store or gRPC says otherwise, it is in doubt."""
    trailers, reason = dict(error.trailing_metadata() or ()), error.details() or error.code().name
    kind = "in_doubt"
    if error.code() == grpc.StatusCode.UNIMPLEMENTED:
        kind, reason = "unavailable", "this is not the client port of a store of version 0.3.0 or later"
    elif reason.startswith(("failed to connect to all addresses", "DNS resolution failed", "errors resolving")):
        kind = "unavailable"
    elif reason.startswith("a message is over the limit"):
        kind = "invalid"
    return trailers.get("kv-error", kind), reason, trailers
