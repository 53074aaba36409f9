#!/usr/bin/env python3
"""Times the removal of keys that expire together, and other puts meanwhile. README.md describes the method."""

import argparse
import base64
import contextlib
import http.client
import json
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import BenchError, Cluster, Shape
from table_drivers import Driver
from table_plan import Plan, Work

PUT_INTERVAL_SECONDS = 0.01
LOOK_SECONDS = 0.1

# The keys expire after the time in which so many are written per second, so that all are written by then.
SLOWEST_FILL_RATE = 20_000


def call(address: str, method: str, path: str, body: str = "") -> str:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=300)) as connection:
        connection.request(method, path, body or None)
        response = connection.getresponse()
        text = response.read().decode()
    # etcd applies nothing else while it removes a lease's keys, and its calls time out meanwhile.
    if response.status >= 300 and "etcdserver: request timed out" not in text:
        raise BenchError(f"{path}: {text}")
    return text


def put(cluster: Cluster, key: str) -> float:
    """Returns its seconds."""
    began = time.monotonic()
    if cluster.target == "etcd":
        call(cluster.http[0], "POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(key.encode()).decode()}))
    else:
        call(cluster.http[0], "PUT", f"/v1/keys/{key}", "value")
    return time.monotonic() - began


def removed_count(address: str) -> float:
    """Of one store. Its replicas count their removals."""
    lines = call(address, "GET", "/metrics").splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("kv_values_expired_total"))


def remove(cluster: Cluster, count: int) -> None:
    """etcd removes the keys of a lease that has expired just as those of one that is revoked."""
    if cluster.target == "etcd":
        call(cluster.http[0], "POST", "/v3/lease/revoke", '{"ID":1}')
        # A linearizable read waits for the removal.
        while "header" not in call(cluster.http[0], "POST", "/v3/kv/range", '{"key":"AA=="}'):
            time.sleep(LOOK_SECONDS)
        return
    for address in cluster.http:
        while removed_count(address) < count:
            time.sleep(LOOK_SECONDS)


def measure(side: str, plan: Plan) -> float:
    shape = Shape(len(plan.split_keys) + 1, plan.row_count, plan.value_bytes, split_keys=tuple(plan.split_keys))
    with contextlib.closing(Cluster(side, shape)) as cluster:
        cluster.start()
        with contextlib.closing(Driver("dotnet", cluster, plan)) as driver:
            driver.run(Work("put", "rows", plan.value_bytes), 0)
            if cluster.target == "etcd":
                call(cluster.http[0], "POST", "/v3/lease/grant", '{"ID":1,"TTL":86400}')
            ttl = 2 + plan.row_count / SLOWEST_FILL_RATE
            due = time.monotonic() + ttl
            writing = 1 / driver.run(Work("fill_expiring", "rows", plan.value_bytes), ttl)
        time.sleep(1 if cluster.target == "etcd" else max(0, due - time.monotonic()))
        began = time.monotonic()
        waits: list[float] = []
        with ThreadPoolExecutor() as pool:
            removal = pool.submit(remove, cluster, plan.row_count)
            while not removal.done():
                waits.append(put(cluster, f"{plan.split_keys[len(waits) % len(plan.split_keys)]}-other"))
                time.sleep(PUT_INTERVAL_SECONDS)
            removal.result()
        seconds = time.monotonic() - began
    waits.sort()
    latencies = f"median {waits[len(waits) // 2] * 1000:.1f} ms, longest {waits[-1] * 1000:.0f} ms"
    print(f"{side}: written in {writing:.1f} s, removed in {seconds:.1f} s; other puts: {latencies}", flush=True)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("sides", nargs="+", help="etcd, or 'CHECKOUT [NAME=VALUE...]'; ratios are to the first")
    parser.add_argument("--rows", type=int, default=1_000_000, help="that expire")
    parser.add_argument("--seed", type=int, default=1, help="chooses the keys, the values and the regions")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="kvexpiry-") as folder:
        plan = Plan(options.seed, options.rows, Path(folder))
        seconds = [measure(side, plan) for side in options.sides]
    print("ratios of the removal's speed:", ", ".join(f"{seconds[0] / own:.2f}" for own in seconds))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"expiry.py: {error}")
