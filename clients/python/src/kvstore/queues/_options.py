"""The options of a worker."""

import operator
from dataclasses import dataclass

from .._errors import InvalidRequestError
from .._values import Duration, to_seconds

DELAY_SECONDS_MAX = 3650 * 86_400


@dataclass(frozen=True, kw_only=True)
class WorkerOptions:
    """The options of a worker.

    Args:
        concurrency: how many jobs run at once.
        attempts_max: the attempts before a job becomes a dead letter.
        retry_delay: the delay of the first retry. It doubles with each attempt, up to `retry_delay_max`.
        claim_ttl: the time after which the job of a dead worker returns. A living worker renews its claims.
        shutdown_timeout: how long a stopping worker waits before it cancels its handlers.
        handler_timeout: the time after which an attempt fails and its handler is cancelled; None = never.
    """

    concurrency: int = 16
    attempts_max: int = 10
    retry_delay: Duration = 1
    retry_delay_max: Duration = 3600
    claim_ttl: Duration = 30
    shutdown_timeout: Duration = 20
    handler_timeout: Duration | None = None

    def __post_init__(self) -> None:
        _check("concurrency", operator.index(self.concurrency), 1, 1024)
        _check("attempts_max", operator.index(self.attempts_max), 1, 1000)
        _check("retry_delay", to_seconds(self.retry_delay), 0, DELAY_SECONDS_MAX)
        _check("retry_delay_max", to_seconds(self.retry_delay_max), 0, DELAY_SECONDS_MAX)
        _check("claim_ttl", to_seconds(self.claim_ttl), 1, 3600)
        _check("shutdown_timeout", to_seconds(self.shutdown_timeout), 0, 86400)
        if self.handler_timeout is not None:
            _check("handler_timeout", to_seconds(self.handler_timeout), 0.001, 30 * 86400)


def _check(name: str, value: float, least: float, most: int) -> None:
    if not least <= value <= most:
        raise InvalidRequestError(f"{name} is from {least} to {most}, not {value}")
