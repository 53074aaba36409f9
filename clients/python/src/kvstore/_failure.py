"""Why an attempt has failed, in the words of a store's problem document."""

from typing import NamedTuple

from . import _errors as errors
from ._http import Message

_ERRORS: dict[str, type[errors.KvError]] = {
    "unauthenticated": errors.AccessDeniedError,
    "denied": errors.AccessDeniedError,
    "read_only": errors.ReadOnlyError,
    "wrong_value": errors.WrongValueError,
    "view_lost": errors.ViewLostError,
    "replaced": errors.UnavailableError,
    "corrupt": errors.KvError,
    "disk_full": errors.KvError,
}


class Failure(NamedTuple):
    """`retry` says where the same request may succeed: "here", "elsewhere" or "never"."""

    kind: str
    reason: str
    retry: str = "elsewhere"
    problem: Message | None = None  # None = no store has responded.
    token: str = ""  # The header that the request had.

    @staticmethod
    def of(problem: Message, token: str) -> "Failure":
        kind = problem.get("site") or problem.get("kind", "in_doubt")
        return Failure(kind, str(problem.get("detail", problem)), problem.get("retry", "elsewhere"), problem, token)

    @property
    def is_denial(self) -> bool:
        return self.kind in ("unauthenticated", "denied")

    def to_error(self) -> errors.KvError:
        error = _ERRORS.get(self.kind, errors.InvalidRequestError)(self.reason)
        error.kind = self.kind if self.kind in _ERRORS else "invalid"
        return error
