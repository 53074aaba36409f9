#!/usr/bin/env python3
"""Loads millions of rows into new clusters by import and restore, and scans them. README.md describes the method."""

import argparse
import base64
import contextlib
import random
import resource
import signal
import sys
import tempfile
import time
from pathlib import Path

from clusters import BenchError, Cluster, Shape
from turns import thread_times, unfrozen_block

ROW_BYTES = 322
KEY_BYTES = 16
LOADS = ("random", "sorted", "restore")
SCANS = "browse 16"
SCAN_SECONDS = 10

# The stores rest once they have used less than this share of a core for so many seconds.
IDLE_CORES = 0.15
IDLE_SECONDS = 5


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("sides", nargs="+", help="'CHECKOUT [NAME=VALUE...]'; ratios are to the first")
    parser.add_argument("--rows", type=int, default=5_000_000, help=f"of {ROW_BYTES} bytes")
    parser.add_argument("--loads", default=",".join(LOADS), help="separated by commas")
    parser.add_argument("--files", type=Path, help="keeps the input files and the backup here, for further runs")
    options = parser.parse_args()
    options.loads = options.loads.split(",")
    if not set(options.loads) <= set(LOADS):
        parser.error(f"the loads are {', '.join(LOADS)}")
    return options


def write_rows(path: Path, count: int, *, is_sorted: bool) -> None:
    """A value is its key and then random base64, which LZ4 cannot compress."""
    draw = random.Random(1)
    keys = [draw.getrandbits(64) for _ in range(count)]
    filler = ROW_BYTES - 2 * KEY_BYTES
    with path.with_suffix(".half").open("wb") as file:
        for key in sorted(keys) if is_sorted else keys:
            rest = base64.b64encode(draw.randbytes(filler))[:filler]
            file.write(b'{"key":"%016x","value":"%016x%s"}\n' % (key, key, rest))
    path.with_suffix(".half").rename(path)


def counter(cluster: Cluster, name: str) -> int:
    """The sum of a line of /proc/PID/io over the stores."""
    pages = [Path(f"/proc/{store.pid}/io").read_text() for store in cluster.stores]
    return sum(int(page.partition(f"\n{name}:")[2].split()[0]) for page in pages)


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def wait_for_rest(cluster: Cluster) -> None:
    idle_seconds = 0
    while idle_seconds < IDLE_SECONDS:
        before = thread_times(cluster).total()
        time.sleep(1)
        is_idle = thread_times(cluster).total() - before < IDLE_CORES * 1e9
        idle_seconds = idle_seconds + 1 if is_idle else 0


def scan(cluster: Cluster) -> tuple[float, float]:
    """Returns the scans per second, and the stores' read calls for each, with those of compactions and sockets."""
    before = counter(cluster, "syscr")
    latencies, seconds = unfrozen_block({cluster: SCANS}, SCAN_SECONDS)[0]
    return sum(latencies) / seconds, (counter(cluster, "syscr") - before) / sum(latencies)


def run(cluster: Cluster, words: list[str], rows: int) -> dict[str, float]:
    """Prints the CPU time by thread, and returns the figures."""
    cluster.start_load(fills=False)
    before, own_before, began = thread_times(cluster), children_seconds(), time.monotonic()
    cluster.kvctl(*words)
    figures = {"MiB/s": rows * ROW_BYTES / 2**20 / (time.monotonic() - began)}
    figures["kvctl µs"] = (children_seconds() - own_before) * 1e6 / rows
    during = thread_times(cluster) - before
    figures["stores µs"] = during.total() / 1e3 / rows
    figures["scans/s"], figures["reads"] = scan(cluster)
    wait_for_rest(cluster)
    compacting = (thread_times(cluster) - before)["rocksdb:low"]
    figures["later µs"] = (compacting - during["rocksdb:low"]) / 1e3 / rows
    figures["written"] = counter(cluster, "write_bytes") / len(cluster.stores) / rows / ROW_BYTES
    figures["at rest/s"], figures["its reads"] = scan(cluster)
    print("   ", ", ".join(f"{name} {ns / 1e3 / rows:.1f}" for name, ns in during.most_common(10)))
    return figures


def new_cluster(side: str) -> "contextlib.closing[Cluster]":
    return contextlib.closing(Cluster(f"{side} KV_MEMORY_BYTESMAX=1GiB", Shape(1, keys=1000, value_bytes=256)))


def input_of(load: str, folder: Path, options: argparse.Namespace) -> Path:
    """Makes the input if it is missing. The first side takes the backup, so that all can read it."""
    path = folder / f"{load}-{options.rows}"
    if path.exists():
        return path
    if load != "restore":
        write_rows(path, options.rows, is_sorted=load == "sorted")
        return path
    with new_cluster(options.sides[0]) as cluster:
        cluster.start()
        cluster.kvctl("import", str(input_of("sorted", folder, options)))
        cluster.kvctl("backup", str(path))
    return path


def main() -> None:
    options = read_options()
    with tempfile.TemporaryDirectory(prefix="kvbulk-") as temporary:
        folder = (options.files or Path(temporary)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        for load in options.loads:
            words = ["restore" if load == "restore" else "import", str(input_of(load, folder, options))]
            first: dict[str, float] = {}
            for side in options.sides:
                print(f"{load}: {side}", flush=True)
                with new_cluster(side) as cluster:
                    cluster.start()
                    figures = run(cluster, words, options.rows)
                    if load == "sorted" and "restore" in options.loads and not first:
                        keep_backup(cluster, folder / f"restore-{options.rows}")
                first = first or figures
                print("   ", ", ".join(f"{name} {value:.1f}" for name, value in figures.items()))
                ratios = (f"{name} {figures[name] / first[name]:.2f}" for name in ("MiB/s", "scans/s", "at rest/s"))
                print("    ratios:", ", ".join(ratios), flush=True)


def keep_backup(cluster: Cluster, path: Path) -> None:
    """Saves the restores another import."""
    if not path.exists():
        cluster.kvctl("backup", str(path))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"bulk.py: {error}")
