#!/usr/bin/env python3
"""Compares the Python package of a checkout with this one's, on the same stores. README.md describes the method."""

import argparse
import contextlib
import math
import os
import statistics
import subprocess
import sys
from pathlib import Path

from clusters import ROOT, Cluster, Shape

LOADS = [
    *(f"{kind}:{callers}" for callers in ("thread", "task", "threads", "tasks") for kind in ("put", "get")),
    *("scan", "jobs", "transaction", "watchers"),
]


def start(checkout: Path, seeds: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, str(ROOT / "bench/turns/python_work.py"), seeds],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=os.environ | {"PYTHONPATH": str(checkout / "clients/python/src")},
    )


def rate_of(side: subprocess.Popen[str], load: str, seconds: float) -> float:
    assert side.stdin and side.stdout
    print(load, seconds, file=side.stdin, flush=True)
    return float(side.stdout.readline())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", type=Path, help="a checkout, whose package may need grpcio")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each side in each round")
    options = parser.parse_args()
    with contextlib.closing(Cluster(f"'{ROOT}'", Shape(regions=8, keys=0, value_bytes=0))) as cluster:
        cluster.start()
        with start(options.other, cluster.seeds) as other, start(ROOT, cluster.seeds) as own:
            rate_of(own, "fill", 0)
            for load in options.loads:
                rounds = [
                    [rate_of(side, load, options.seconds) for side in (other, own)] for _ in range(options.rounds)
                ]
                ratios = [new / old for old, new in rounds]
                mean = math.exp(statistics.mean(map(math.log, ratios)))
                rates = " ".join(f"{statistics.mean(side):9.0f}/s" for side in zip(*rounds))
                print(f"{load:12} {rates}  ratio {mean:.2f} ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


if __name__ == "__main__":
    main()
