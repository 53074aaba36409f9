#!/usr/bin/env python3
"""Measures how soon a storage quota begins and ends, and `kvctl du`. README.md describes the method."""

import argparse
import contextlib
import os
import signal
import sys
import time
from collections.abc import Iterable

from clusters import BenchError, Cluster, Shape, wait_until

KEY_BYTES = len("t/000/000000000")
LEVELS = 256
ROWS_PER_DELETE = 100
TRANSACTION_KEYS_MAX = 1_000
REST_SECONDS = 10


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--mebibytes", type=int, default=1024, help="size of the prefix")
    parser.add_argument("--value", type=int, default=100, help="bytes of a value, an even number")
    parser.add_argument("--stores", type=int, default=3, help="stores of the cluster")
    return parser.parse_args()


def key_of(prefix: str, row: int, count: int) -> str:
    return f"{prefix}{row * LEVELS // count:03}/{row:09}"


def rows_of(prefix: str, count: int, value_bytes: int) -> Iterable[str]:
    """Every other level compresses well."""
    for row in range(count):
        value = os.urandom(value_bytes // 2).hex() if row * LEVELS // count % 2 else "0" * value_bytes
        yield f'{{"key":"{key_of(prefix, row, count)}","value":"{value}"}}\n'


def write_file(cluster: Cluster, lines: Iterable[str]) -> str:
    path = cluster.folder / "rows.jsonl"
    with path.open("w") as file:
        file.writelines(lines)
    return str(path)


def seconds_until(cluster: Cluster, *, accepts: bool) -> float:
    def holds() -> bool:
        try:
            cluster.kvctl("put", "t/probe", "x")
        except BenchError as error:
            if "quota reached" not in str(error):
                raise
            return not accepts
        return accepts

    began = time.monotonic()
    wait_until("the quota begins or ends", holds)
    return time.monotonic() - began


def report_du(cluster: Cluster, size: int) -> None:
    began = time.monotonic()
    estimate = cluster.kvctl("du", "t/")["bytes"]
    print(f"du: {time.monotonic() - began:.2f} s, {estimate / size:.3f} times the true size")


def report_release(cluster: Cluster, count: int, size: int) -> None:
    """The deletes touch every region, and only their last tenth brings the size below the quota."""
    cluster.kvctl("quota", "set", "t/", str(size - size * 9 // 10 // ROWS_PER_DELETE))
    print(f"a new quota rejects writes after {seconds_until(cluster, accepts=False):.1f} s")
    time.sleep(REST_SECONDS)
    deletes = [f"delete {key_of('t/', row, count)}\n" for row in range(0, count, ROWS_PER_DELETE)]
    transactions = 1 + len(deletes) // TRANSACTION_KEYS_MAX
    for first in range(transactions):
        cluster.kvctl("txn", write_file(cluster, deletes[first::transactions]))
    print(f"writes resume {seconds_until(cluster, accepts=True):.1f} s after the deletes")


def report_excess(cluster: Cluster, count: int, size: int, value_bytes: int, rate: float) -> None:
    limit = size // 4
    cluster.kvctl("quota", "set", "u/", str(limit))
    file = write_file(cluster, rows_of("u/", count, value_bytes))
    with contextlib.suppress(BenchError):
        cluster.kvctl("import", file)
    time.sleep(3 * REST_SECONDS)
    excess = cluster.kvctl("quota", "list")[-1]["used_bytes"] - limit
    print(f"an import exceeds {limit >> 20} MiB by {excess >> 20} MiB, or {excess / rate:.1f} s of its writes")


def main() -> None:
    options = read_options()
    count = (options.mebibytes << 20) // (KEY_BYTES + options.value)
    size = count * (KEY_BYTES + options.value)
    with contextlib.closing(Cluster(".", Shape(1, count, options.value, stores=options.stores))) as cluster:
        cluster.start()
        file = write_file(cluster, rows_of("t/", count, options.value))
        began = time.monotonic()
        cluster.kvctl("import", file)
        rate = size / (time.monotonic() - began)
        time.sleep(3 * REST_SECONDS)
        print(f"{count} rows in {len(cluster.kvctl('region', 'list')) - 1} regions, at {rate / 2**20:.0f} MiB/s")
        report_du(cluster, size)
        report_release(cluster, count, size)
        report_excess(cluster, count, size, options.value, rate)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"quotas.py: {error}")
