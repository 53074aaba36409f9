"""Forks while a lock, a watch and writes are in progress. The argument is the number of children."""

import asyncio
import multiprocessing
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import TestCase

import kvstore

raises = TestCase().assertRaisesRegex
seeds = os.environ["KVCTL_SEEDS"]
kv = kvstore.Client(seeds, timeout=100)
prefix = f"forks/{os.getpid()}/"
count = int(sys.argv[1])
stop = threading.Event()


def write():
    total = 0
    while not stop.wait(0.001):
        total += 1
        assert kv.add(prefix + "parent") == total


def work():
    assert not lock.is_held
    raises(kvstore.LockLostError, "parent", holding.__exit__, None, None, None)
    raises(kvstore.InvalidRequestError, "fork", next, batches)
    kv.add(prefix + "children")
    asyncio.run(kvstore.aio.Client(seeds, timeout=100).add(prefix + "children"))


def fork_inside(tx):
    tx.put(prefix + "committer", "one")
    return os.fork()


holding = kv.lock(prefix + "lock", ttl=600)
batches = kv.watch(prefix + "children")
next(batches)
with holding as lock, ThreadPoolExecutor() as pool:
    writer = pool.submit(write)
    children = [multiprocessing.get_context("fork").Process(target=work) for _ in range(count)]
    for child in children:
        child.start()
    for child in children:
        child.join()
    stop.set()
    writer.result()
    assert [child.exitcode for child in children] == [0] * count
    assert any(change.value == b"%d" % (2 * count) for batch in batches for change in batch.changes)

REJECTED = 7
try:
    pid = kv.transact(fork_inside)
except kvstore.InvalidRequestError:
    os._exit(REJECTED)
assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == REJECTED
