"""Forks as uWSGI does, in C. Parent and children read their own keys at once."""

import ctypes
import os

import kvstore

kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=100)
prefix = f"forks/c/{os.getpid()}/"
for number in range(5):
    kv.put(f"{prefix}{number}", str(number))

children = []
for number in range(1, 5):
    if (pid := ctypes.PyDLL(None).fork()) == 0:
        os._exit(any(kv.get(f"{prefix}{number}") != b"%d" % number for _ in range(200)))
    children.append(pid)
assert all(kv.get(f"{prefix}0") == b"0" for _ in range(200))
assert [os.waitpid(pid, 0)[1] for pid in children] == [0] * 4
