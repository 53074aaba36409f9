#!/usr/bin/env python3
"""slow_syncs.py MILLISECONDS PROGRAM...: runs the program with slower syncs, as on a cloud disk.

A seccomp filter suspends each fsync and fdatasync until a child of the program lets it continue. Unlike a preloaded
library, that also works for programs in Go. It needs Linux 5.19 on x64 or arm64.

While the working directory has a file `disk-rate`, a sync of a raft log also takes the time for the bytes that its
thread has written since the last one, at that many bytes per second.
"""

import ctypes
import fcntl
import os
import platform
import re
import select
import struct
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

# The numbers of seccomp, fsync and fdatasync.
SYSTEM_CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}

# From linux/prctl.h, linux/filter.h and linux/seccomp.h.
NO_NEW_PRIVILEGES = 38
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, NOTIFY = 0x7FFF0000, 0x7FC00000
SET_FILTER, NEW_LISTENER, IGNORE_SIGNALS_ONCE_RECEIVED = 1, 8, 32
RECEIVE, SEND, CONTINUE = 0xC0502100, 0xC0182101, 1
NOTIFICATION_BYTES = 80
ID_THREAD_AND_FIRST_ARGUMENT = "8sI20xi"

CONCURRENT_SYNCS_MAX = 4

# Of KvStore and etcd.
LOG_FOLDERS = ("log", "wal")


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


def transfer_seconds(thread: int, descriptor: int, synced_bytes: dict[int, int]) -> float:
    try:
        rate = float(Path("disk-rate").read_text())
        file = Path(f"/proc/{thread}/fd/{descriptor}").readlink()
        counters = Path(f"/proc/{thread}/task/{thread}/io").read_text()
    except (FileNotFoundError, ProcessLookupError, ValueError):
        return 0
    written = int(re.findall(r"^wchar: (\d+)", counters, re.MULTILINE)[0])
    new_bytes = written - synced_bytes.get(thread, written)
    synced_bytes[thread] = written
    return max(0, new_bytes) / rate if file.parent.name in LOG_FOLDERS else 0


def delay_calls(listener: int, seconds: float, synced_bytes: dict[int, int]) -> None:
    while True:
        # A signal can withdraw a call, which then comes again.
        with suppress(FileNotFoundError, InterruptedError):
            notification = fcntl.ioctl(listener, RECEIVE, bytes(NOTIFICATION_BYTES))
            call_id, thread, descriptor = struct.unpack_from(ID_THREAD_AND_FIRST_ARGUMENT, notification)
            time.sleep(seconds + transfer_seconds(thread, descriptor, synced_bytes))
            fcntl.ioctl(listener, SEND, call_id + struct.pack("qiI", 0, 0, CONTINUE))


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    seconds = float(sys.argv[1]) / 1000
    listener = install_filter()
    program_ended = os.pidfd_open(os.getpid())
    if os.fork() != 0:
        os.execvp(sys.argv[2], sys.argv[2:])
    synced_bytes: dict[int, int] = {}
    for _ in range(CONCURRENT_SYNCS_MAX):
        threading.Thread(target=delay_calls, args=(listener, seconds, synced_bytes), daemon=True).start()
    select.select([program_ended], [], [])


if __name__ == "__main__":
    main()
