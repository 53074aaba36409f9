"""This client's driver for the conformance suite. tests/README.md describes its lines."""

import asyncio
import json
import os
import struct
import sys
import uuid
from pathlib import Path

import kvstore.aio
from kvstore import tuples
from kvstore.queues import AsyncQueue, WorkerOptions

KINDS = {
    kvstore.InDoubtError: "in_doubt",
    kvstore.InvalidRequestError: "invalid",
    kvstore.WrongValueError: "wrong_value",
    kvstore.LockLostError: "lock_lost",
    kvstore.AccessDeniedError: "denied",
    kvstore.KvError: "unavailable",
}

VALUES = {
    "null": lambda _: None,
    "bytes": bytes.fromhex,
    "text": lambda text: bytes.fromhex(text).decode(),
    "integer": int,
    "double": lambda text: struct.unpack(">d", bytes.fromhex(text))[0],
    "bool": lambda text: text == "True",
    "guid": uuid.UUID,
}

*files, token_file = (os.environ.get(f"KVCTL_{name}") for name in ("CA", "CERT", "KEY", "TOKEN_FILE"))
kv = kvstore.aio.Client(
    sys.argv[1], tls=files[0] and kvstore.Tls(*files), token=token_file and Path(token_file).read_text
)
locks = {}


def text_of(result):
    if isinstance(result, list):
        return " ".join(map(text_of, result))
    return "none" if result is None else result.decode() if isinstance(result, bytes) else str(result)


def write(*words):
    print(json.dumps(list(map(text_of, words))), flush=True)


async def keys_of(rows):
    return [row.key async for row in rows]


async def sequence(key, count):
    return (await kv.next_sequence(key, int(count))).start


async def view(prefix):
    async with kv.view(prefix) as opened:
        await kv.put(prefix + "later", "")
        return await keys_of(opened.scan())


async def page(prefix, token):
    found = await kv.scan_page(prefix, limit=2, token=token or None)
    return [found.token, *(row.key for row in found.rows)]


async def catch_up(prefix, cursor):
    keys = []
    async for changes in kv.watch(prefix, cursor=cursor or None):
        keys += [change.key for change in changes.changes if change.kind == "put"]
        if changes.is_current and keys:
            return [changes.cursor, *keys]
    return None


async def pack(*words):
    values = [VALUES[kind](text) for kind, text in (word.split(":") for word in words)]
    return tuples.pack(*tuples.unpack(tuples.pack(*values))).hex()


async def steps(tx, *words):
    seen = []
    for op, key, *more in (word.split(":") for word in words):
        if op == "get":
            seen.append(await tx.get(key))
        elif op in ("first", "last"):
            seen += [row.key + b":" + row.value for row in await tx.scan(key, limit=int(*more), reverse=op == "last")]
        else:
            getattr(tx, op)(key, *(map(int, more) if op == "add" else more))
    return seen


async def batch(*keys):
    puts = kvstore.WriteBatch()
    for key in keys:
        puts.put(key, "")
    await kv.batch(puts)


async def increment(tx, key, copy):
    total = int(await tx.get(key) or 0) + 1
    tx.put(key, str(total))
    tx.put(copy, str(total))
    return total


async def book(tx, room, guest):
    if is_free := not await tx.scan(room):
        tx.put(room + guest, "")
    return is_free


async def lock(name, ttl):
    block = kv.lock(name, ttl=int(ttl), fair=True)
    locks[name] = block, await block.__aenter__()
    return locks[name][1].token


async def is_held(name):
    return locks[name][1].is_held


async def fenced_put(tx, name, key):
    await tx.require(locks[name][1])
    tx.put(key, "")


async def unlock(name):
    await locks[name][0].__aexit__(None, None, None)


async def watch(prefix):
    async for changes in kv.watch(prefix):
        for change in changes.changes:
            if change.kind == "put":
                write("event", change.key, change.value)


async def handle(job):
    write("event", job.id, job.attempt)
    await asyncio.sleep(int(job.payload))
    await job.complete(lambda tx: tx.add(f"done/{job.id}"))


def transaction(function):
    return lambda *words: kv.transact(lambda tx: function(tx, *words))


OPS = {
    "get": kv.get,
    "multi_get": lambda *keys: kv.multi_get(keys),
    "put": kv.put,
    "swap": kv.get_and_put,
    "put_if": lambda key, expected, value: kv.compare_and_put(key, value, expected=expected),
    "delete_if": lambda key, expected: kv.compare_and_delete(key, expected=expected),
    "touch": lambda key, expected, ttl: kv.touch(key, expected=expected, ttl=int(ttl)),
    "add": kv.add,
    "append": kv.append,
    "scan": lambda prefix: keys_of(kv.scan(prefix)),
    "list": lambda prefix: keys_of(kv.scan(prefix, delimiter="/")),
    "delete_range": kv.delete_range,
    "multi_put": lambda *keys: kv.multi_put(zip(keys, keys, strict=True)),
    "multi_delete": lambda *keys: kv.multi_delete(keys),
    "count": kv.count,
    "enqueue": lambda queue, payload: AsyncQueue(kv, queue).enqueue(payload),
    "work": lambda queue, ttl: AsyncQueue(kv, queue).run_worker(handle, WorkerOptions(claim_ttl=int(ttl))),
    **{one.__name__: transaction(one) for one in (increment, book, fenced_put, steps)},
    **{one.__name__: one for one in (sequence, view, batch, lock, is_held, unlock, watch, page, catch_up, pack)},
}


async def respond(call_id, op, *words):
    try:
        write(call_id, "ok", await OPS[op](*words))
    except kvstore.KvError as error:
        write(call_id, next(kind for base, kind in KINDS.items() if isinstance(error, base)), error)


async def main():
    lines = asyncio.StreamReader(limit=16 << 20)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as calls:
        async for line in lines:
            calls.create_task(respond(*json.loads(line)))


asyncio.run(main())
