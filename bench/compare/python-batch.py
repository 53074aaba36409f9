"""Prints how fast single puts and a batch load rows into the cluster at the address that it is given."""

import secrets
import sys
import time

import kvstore

with kvstore.Client(sys.argv[1]) as kv:
    for _ in range(3):
        began = time.monotonic()
        for _ in range(3000):
            kv.put(secrets.token_bytes(16), bytes(100))
        single = 3000 / (time.monotonic() - began)
        began = time.monotonic()
        batch = kvstore.WriteBatch()
        for _ in range(100_000):
            batch.put(secrets.token_bytes(16), bytes(100))
        kv.batch(batch)
        batched = len(batch) / (time.monotonic() - began)
        print(f"rows per second: {single:.0f} by puts, {batched:.0f} by a batch, {batched / single:.1f} times as many")
