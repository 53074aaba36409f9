#!/usr/bin/env python3
"""Prints how fast single puts and a batch of the Python client load rows into three stores."""

import contextlib
import secrets
import time

import kvstore

from clusters import ROOT, Cluster, Shape

PUTS = 3_000
BATCH_ROWS = 100_000
VALUE = bytes(100)


def put_rate(kv: kvstore.Client) -> float:
    began = time.monotonic()
    for _ in range(PUTS):
        kv.put(secrets.token_bytes(16), VALUE)
    return PUTS / (time.monotonic() - began)


def batch_rate(kv: kvstore.Client) -> float:
    began = time.monotonic()
    batch = kvstore.WriteBatch()
    for _ in range(BATCH_ROWS):
        batch.put(secrets.token_bytes(16), VALUE)
    kv.batch(batch)
    return BATCH_ROWS / (time.monotonic() - began)


def main() -> None:
    with contextlib.closing(Cluster(f"'{ROOT}'", Shape(regions=8, keys=0, value_bytes=0))) as cluster:
        cluster.start()
        with kvstore.Client(cluster.seeds) as kv:
            for _ in range(3):
                single, batched = put_rate(kv), batch_rate(kv)
                print(f"rows per second: {single:.0f} by puts, {batched:.0f} by a batch ({batched / single:.1f} times)")


if __name__ == "__main__":
    main()
