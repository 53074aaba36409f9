"""Increments counters under a lock and a watch, and prints their history for the linearizability checker."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import kvstore

THREADS = 8
kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=120)
count = int(sys.argv[1])


def increment(thread):
    key = f"py/{thread % 4}"

    def in_two_regions(tx):
        value = int(tx.get(key) or 0) + 1
        tx.put(key, str(value))
        tx.put(f"0/{key}", str(value))
        return value

    lines = []
    for _ in range(count // THREADS):
        began = time.monotonic_ns()
        value = kv.transact(in_two_regions) if key == "py/0" else kv.add(key)
        lines.append(f"c{thread} seq {key} 1 [{began},{time.monotonic_ns()}] -> {value - 1}")
    return "\n".join(lines)


with kv.lock("py-lock", ttl=20), ThreadPoolExecutor(THREADS) as pool:
    histories, seen = pool.map(increment, range(THREADS)), {}
    for batch in kv.watch("py/"):
        seen |= {change.key: int(change.value) for change in batch.changes if change.kind == "put"}
        if sum(seen.values()) >= count:
            break
    print("\n".join(histories))
