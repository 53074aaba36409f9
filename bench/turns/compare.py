#!/usr/bin/env python3
"""Compares up to four builds, settings or systems. README.md describes the method."""

import argparse
import contextlib
import json
import random
import re
import signal
import sys
import time

from clusters import PYTHON_CLIENTS, BenchError, Cluster, Shape
from cpu_quota import limit_cpu
from delay import DelayedLoopback
from programs import PREFIX, Program
from turns import BLOCKS, Tally, measure, report, resident_mb, thread_times, unfrozen_block

# With more, a side would be frozen for half of its leases.
SIDES_MAX = 4

CLOUD_SYNC_MS = 2

# Packets travel on while their side is frozen, so a round trip has to be much shorter than a turn.
RTT_MS_MAX = 5

KINDS = "put|get|scan|grow|pair|apart|lock|rooms?|event|crowd|fanout|watched|import|[a-f]"


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("sides", nargs="+", help="'CHECKOUT [NAME=VALUE...]', etcd or command=PATH")
    parser.add_argument("--loads", default="put:256", help="KIND:CALLERS or import:ROWS, separated by commas")
    parser.add_argument("--seconds", type=float, default=60, help="frozen turns per side and load; 0: none")
    parser.add_argument("--unfrozen", type=float, default=0, help="seconds of a further run without freezing")
    parser.add_argument("--regions", type=int, default=8, help="initial regions")
    parser.add_argument("--keys", type=int, default=100_000, help="keys that are loaded first, at least 1000")
    parser.add_argument("--value", type=int, default=256, help="bytes of a value")
    parser.add_argument("--tls", action="store_true", help="with TLS and access control")
    parser.add_argument("--via", choices=["grpc", "http", *PYTHON_CLIENTS], help="puts and gets of another client")
    parser.add_argument("--cloud", action="store_true", help=f"every sync takes {CLOUD_SYNC_MS} ms longer")
    parser.add_argument("--rtt", type=float, default=0, help="milliseconds added to each round trip; needs root")
    parser.add_argument("--quota", type=float, default=0, help="cores that each store may use; needs cgroups")
    parser.add_argument("--threads", action="store_true", help="also print CPU time by thread, and allocation")
    options = parser.parse_args()
    if len(options.sides) > SIDES_MAX:
        parser.error(f"at most {SIDES_MAX} sides can take turns")
    if not 0 <= options.rtt <= RTT_MS_MAX:
        parser.error(f"--rtt is 0 to {RTT_MS_MAX}; distance.py measures longer lines")
    if options.quota and not (0.1 <= options.quota <= 1 and all(PREFIX not in side for side in options.sides)):
        parser.error("--quota is 0.1 to 1, and is not available with command=PATH")
    if options.tls and (options.via or any(side.startswith(PREFIX) for side in options.sides)):
        parser.error("--tls is not available with --via or command=PATH")
    if "import:" in options.loads and any(side == "etcd" or side.startswith(PREFIX) for side in options.sides):
        parser.error("only checkouts can import")
    for load in options.loads.split(","):
        if not re.fullmatch(rf"({KINDS}):[1-9][0-9]*", load):
            parser.error(f"'{load}' is no load such as put:64")
        if options.via in PYTHON_CLIENTS and ("etcd" in options.sides or not load.startswith(("put:", "get:"))):
            parser.error(f"--via {options.via} has only puts and gets, and no client for etcd")
    return options


def measure_import(clusters: list[Cluster], rows: int) -> list[Tally]:
    """Each block is one run of kvctl, with its start, on a file of random keys."""
    path = clusters[0].folder / "rows.jsonl"
    draw = random.Random(1)
    with path.open("w") as file:
        for _ in range(rows):
            value = draw.randbytes(clusters[0].shape.value_bytes // 2).hex()
            print(json.dumps({"key": draw.randbytes(8).hex(), "value": value}), file=file)
    tallies = [Tally() for _ in clusters]
    for _ in range(BLOCKS):
        for cluster, tally in zip(clusters, tallies):
            before = thread_times(cluster)
            began = time.monotonic()
            tally.operations.append(cluster.kvctl("import", str(path))["imported"])
            tally.seconds.append(time.monotonic() - began)
            tally.thread_ns += thread_times(cluster) - before
            tally.resident_mb.append(resident_mb(cluster))
    return tallies


def measure_in_rounds(sides: list[Cluster | Program], kind: str, callers: str, seconds: float) -> list[Tally]:
    """A program cannot be frozen, so each side runs a whole block at a time."""
    tallies = [Tally() for _ in sides]
    for _ in range(BLOCKS):
        for side, tally in zip(sides, tallies):
            if isinstance(side, Program):
                side.run(kind, callers, seconds / BLOCKS, tally)
                continue
            load = {side: f"{kind} {callers}"}
            unfrozen_block(load, 1)  # Warms up.
            before = thread_times(side)
            tally.add(side, *unfrozen_block(load, seconds / BLOCKS)[0])
            tally.thread_ns += thread_times(side) - before
    return tallies


def main() -> None:
    options = read_options()
    delay = CLOUD_SYNC_MS if options.cloud else 0
    shape = Shape(options.regions, options.keys, options.value, options.tls, via=options.via, sync_delay_ms=delay)
    if options.rtt > 0:
        DelayedLoopback().set_round_trip(options.rtt)
    with contextlib.ExitStack() as cgroups, contextlib.ExitStack() as stack:
        sides: list[Cluster | Program] = [
            Program(side, shape)
            if side.startswith(PREFIX)
            else stack.enter_context(contextlib.closing(Cluster(side, shape)))
            for side in options.sides
        ]
        clusters = [side for side in sides if isinstance(side, Cluster)]
        for cluster in clusters:
            cluster.start()
        for cluster in clusters:
            cluster.start_load()
            for store in cluster.stores if options.quota else []:
                limit_cpu(store.pid, options.quota, cgroups)
        for load in options.loads.split(","):
            kind, _, count = load.partition(":")
            if kind == "import":
                report(load, options.sides, measure_import(clusters, int(count)), False, options.threads)
                continue
            if len(clusters) < len(sides):
                tallies = measure_in_rounds(sides, kind, count, options.seconds or options.unfrozen)
                report(f"{load}, unfrozen", options.sides, tallies, True, options.threads)
                continue
            loads = dict.fromkeys(clusters, f"{kind} {count}")
            if options.seconds > 0:
                report(load, options.sides, measure(loads, options.seconds, freezes=True), False, options.threads)
            if options.unfrozen > 0:
                tallies = measure(loads, options.unfrozen, freezes=False)
                report(f"{load}, unfrozen", options.sides, tallies, True, options.threads)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"compare.py: {error}")
