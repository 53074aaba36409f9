#!/usr/bin/env python3
"""slow_syncs.py MILLISECONDS PROGRAM...: runs the program with slower syncs, as on a cloud disk.

A seccomp filter suspends each fsync and fdatasync until a child of the program lets it continue. Unlike a preloaded
library, that also works for programs in Go. It needs Linux 5.19 on x64 or arm64.
"""

import ctypes
import fcntl
import os
import platform
import select
import struct
import sys
import threading
import time
from contextlib import suppress

# The numbers of seccomp, fsync and fdatasync.
SYSTEM_CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}

# From linux/prctl.h, linux/filter.h and linux/seccomp.h.
NO_NEW_PRIVILEGES = 38
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, NOTIFY = 0x7FFF0000, 0x7FC00000
SET_FILTER, NEW_LISTENER, IGNORE_SIGNALS_ONCE_RECEIVED = 1, 8, 32
RECEIVE, SEND, CONTINUE = 0xC0502100, 0xC0182101, 1
NOTIFICATION_BYTES = 80

CONCURRENT_SYNCS_MAX = 4


def install_filter() -> int:
    """Returns the descriptor from which the suspended calls are received."""
    seccomp, *syncs = SYSTEM_CALLS[platform.machine()]
    rules = [(LOAD, 0, 0, 0)]
    for number in syncs:
        rules += [(JUMP_IF_EQUAL, 0, 1, number), (RETURN, 0, 0, NOTIFY)]
    rules.append((RETURN, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
    program = struct.pack("HP", len(rules), ctypes.addressof(code))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(NO_NEW_PRIVILEGES, 1, 0, 0, 0)
    listener = int(libc.syscall(seccomp, SET_FILTER, NEW_LISTENER | IGNORE_SIGNALS_ONCE_RECEIVED, program))
    if listener < 0:
        sys.exit(f"slow_syncs.py: the kernel rejects the seccomp filter: {os.strerror(ctypes.get_errno())}")
    return listener


def delay_calls(listener: int, seconds: float) -> None:
    while True:
        # A signal can withdraw a call, which then comes again.
        with suppress(FileNotFoundError, InterruptedError):
            call_id = fcntl.ioctl(listener, RECEIVE, bytes(NOTIFICATION_BYTES))[:8]
            time.sleep(seconds)
            fcntl.ioctl(listener, SEND, call_id + struct.pack("qiI", 0, 0, CONTINUE))


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    seconds = float(sys.argv[1]) / 1000
    listener = install_filter()
    program_ended = os.pidfd_open(os.getpid())
    if os.fork() != 0:
        os.execvp(sys.argv[2], sys.argv[2:])
    for _ in range(CONCURRENT_SYNCS_MAX):
        threading.Thread(target=delay_calls, args=(listener, seconds), daemon=True).start()
    select.select([program_ended], [], [])


if __name__ == "__main__":
    main()
