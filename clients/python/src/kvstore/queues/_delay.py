"""How long an idle worker waits before it claims a job.

All idle workers see a new job at once, so each waits for a random part of its window, and its watch shows it the first
claim. A worker that has no rival has no window.
"""

import random

_WINDOW_SECONDS_MAX = 0.5
_WINDOW_SECONDS_MIN = 0.001
_GROWTH = 4
_CLAIMS_PER_WINDOW_MIN = 8
_DECAY_PER_JOB = 0.98


class ClaimDelay:
    def __init__(self) -> None:
        self._window = 0.0

    def next(self) -> float:
        self._window *= _DECAY_PER_JOB
        return random.uniform(0, self._window) if self._window >= _WINDOW_SECONDS_MIN else 0

    def on_missed(self, claim_seconds: float) -> None:
        """The watch cannot show a rival's claim sooner than a claim takes."""
        self._window = min(max(_GROWTH * self._window, _CLAIMS_PER_WINDOW_MIN * claim_seconds), _WINDOW_SECONDS_MAX)

    def on_still_free(self, delay: float) -> None:
        """A job that is still free late in the window shows that there are few rivals."""
        if 2 * delay > self._window:
            self._window /= 2
