"""The long-lived objects of the Python clients, for ProcessSubjects.cs. Arguments: a function's name, and its key."""

import asyncio
import faulthandler
import os
import sys
import time
from pathlib import Path

import kvstore
import kvstore.aio

TTL = 15
RENEWAL_SECONDS = 6


def has_probe(batch):
    keys = b" ".join(change.key for change in batch.changes)
    print(keys)
    return b"probe" in keys


def python_follower(kv, key):
    assert any(has_probe(batch) for batch in kv.watch(key))


def python_waiter(kv, key):
    with kv.lock(key, fair=True) as lock:
        print(lock.token)


def python_holder(kv, key):
    with kv.lock(key, ttl=TTL):
        print()
        sys.stdin.read()
        time.sleep(RENEWAL_SECONDS)


async def asyncio_follower(kv, key):
    async for batch in kv.watch(key):
        if has_probe(batch):
            return
    sys.exit("the watch has ended")


async def asyncio_waiter(kv, key):
    async with kv.lock(key, fair=True) as lock:
        print(lock.token)


async def asyncio_holder(kv, key):
    async with kv.lock(key, ttl=TTL):
        print()
        await asyncio.to_thread(sys.stdin.read)
        await asyncio.sleep(RENEWAL_SECONDS)


def connect(module):
    return module.Client(os.environ["KVCTL_SEEDS"], token=Path(os.environ["KVCTL_TOKEN_FILE"]).read_text)


async def run_async(function, key):
    async with connect(kvstore.aio) as kv:
        await function(kv, key)


def main(name, key):
    # A program that hangs shows where.
    faulthandler.dump_traceback_later(150, exit=True)
    if name.startswith("asyncio"):
        asyncio.run(run_async(globals()[name], key))
    else:
        with connect(kvstore) as kv:
            globals()[name](kv, key)


main(*sys.argv[1:])
