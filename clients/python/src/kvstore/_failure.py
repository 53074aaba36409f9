"""The classification of failed attempts."""

from dataclasses import dataclass, field

import grpc

from ._errors import AccessDeniedError, InvalidRequestError, KvError, ReadOnlyError, UnavailableError, WrongValueError

_FINAL: dict[str, type[KvError]] = {
    "invalid": InvalidRequestError,
    "unauthenticated": AccessDeniedError,
    "denied": AccessDeniedError,
    "read_only": ReadOnlyError,
    "wrong_value": WrongValueError,
    "replaced": UnavailableError,
    "corrupt": KvError,
    "disk_full": KvError,
}


@dataclass(frozen=True)
class Failure:
    """One failed attempt. `kind` is the gateway's, "not_primary", "replaced", or "unreachable" if it was not sent."""

    kind: str
    reason: str
    trailers: dict[str, str] = field(default_factory=dict)

    @property
    def is_final(self) -> bool:
        """Whether the same request would fail again, on any store."""
        return self.kind in _FINAL

    @property
    def is_denial(self) -> bool:
        return _FINAL.get(self.kind) is AccessDeniedError

    def to_error(self) -> KvError:
        error = _FINAL[self.kind](self.reason)
        error.kind = self.kind
        return error


NO_RESPONSE = Failure("in_doubt", "no response in time")

NO_GATEWAY = Failure("unavailable", "this is not the client port of a store")

# The address is that of a load balancer, and one of its stores is silent.
LOST = Failure("in_doubt", "no response in time, although other calls to this address got one")

# The client has ended the attempt itself, so it says nothing about the store.
INTERRUPTED = Failure("in_doubt", "an attempt was interrupted together with another task's cancelled write")


def from_trailers(reason: str, trailers: dict[str, str]) -> Failure:
    """Of a failure that a store has classified."""
    return Failure("read_only" if "kv-read-only" in trailers else trailers["kv-error"], reason, trailers)


def to_failure(error: grpc.RpcError) -> Failure:
    """Unless a store or gRPC says otherwise, an attempt is in doubt."""
    trailers = dict(error.trailing_metadata() or ())
    reason = error.details() or error.code().name
    if "kv-error" in trailers:
        return from_trailers(reason, trailers)
    if error.code() == grpc.StatusCode.UNIMPLEMENTED:
        return Failure("unavailable", reason) if reason.startswith("wrong port") else NO_GATEWAY
    if reason.startswith(("failed to connect to all addresses", "DNS resolution failed", "errors resolving")):
        return Failure("unreachable", reason)
    if reason == "Channel closed!":
        return Failure("in_doubt", "the connection was closed")
    if reason.startswith("a message is over the limit"):
        return Failure("invalid", reason)
    return Failure("in_doubt", reason, trailers)
