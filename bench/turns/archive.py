#!/usr/bin/env python3
"""Measures the archive: its cost to the cluster, its space, and what it lacks when all stores die."""

import argparse
import contextlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from clusters import BenchError, Cluster, Shape
from standby import CALLERS, WARM_UP_SECONDS, pin, run_load
from turns import BLOCKS, Tally, report

FOLDER = "backups"


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--seconds", type=float, default=20, help="at the peak rate, with and without the service")
    parser.add_argument("--regions", type=int, default=12, help="initial regions")
    parser.add_argument("--keys", type=int, default=100_000, help="keys that are loaded first, at least 1000")
    parser.add_argument("--value", type=int, default=256, help="bytes of a value")
    return parser.parse_args()


def peak_mib(process: subprocess.Popen[bytes]) -> float:
    return int(Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024


def report_loss(cluster: Cluster, rate: float) -> None:
    """Kills all stores at half the peak rate."""
    cluster.ask(f"put {CALLERS} {rate / 2:.0f}")
    time.sleep(2 * WARM_UP_SECONDS)
    cluster.signal(signal.SIGKILL)
    killed = time.time()
    time.sleep(WARM_UP_SECONDS)
    span = cluster.kvctl("backup", "list", FOLDER, "--spans")[-1]
    print(f"the archive ends {killed - span['until_unix_ms'] / 1000:.2f} s before the stores died")
    print(f"{span['steps']} steps take {span['file_bytes'] / 2**20:.0f} MiB")


def main() -> None:
    options = read_options()
    shape = Shape(options.regions, options.keys, options.value)
    with contextlib.closing(Cluster(".", shape)) as alone, contextlib.closing(Cluster(".", shape)) as archived:
        tallies = {alone: Tally(), archived: Tally()}
        for cluster in tallies:
            cluster.start()
            cluster.start_load()
        folder = archived.folder / FOLDER
        folder.mkdir()
        service = archived.start_service("archive", "run", str(folder))
        while not archived.kvctl("backup", "list", FOLDER, "--spans"):
            time.sleep(1)

        first, second, *_ = os.sched_getaffinity(0)
        pin([*alone.pids, *archived.pids], first)
        pin([service.pid], second)
        for _ in range(BLOCKS):
            for cluster, tally in tallies.items():
                run_load(cluster, f"put {CALLERS}", options.seconds / BLOCKS, tally)
        report("the cluster on one core", ["alone", "with the archive"], list(tallies.values()), True, False)
        report_loss(archived, tallies[alone].rate)
        print(f"the service: at most {peak_mib(service):.0f} MiB resident")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"archive.py: {error}")
