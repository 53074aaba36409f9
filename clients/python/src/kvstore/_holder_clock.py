"""The clock by which the holder of a lock or a claim counts. It runs while the machine sleeps, as the stores' does."""

import sys
import time

# Timers stand still in a sleep, so a holder that waits for the end of its time reads the clock so often.
LOOK_SECONDS = 0.1


def holder_time() -> float:
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC_RAW)  # It is mach_continuous_time.
    return time.monotonic()  # On Windows it counts sleep.
