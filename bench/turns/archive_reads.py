#!/usr/bin/env python3
"""Measures large and idle archives: a replay, a key's history, the service's memory, and an idle day's space."""

import contextlib
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from archive import FOLDER, peak_mib
from clusters import ROOT, BenchError, Cluster, Shape, wait_until

STEPS = ROOT / "bench/Kv.Steps/bin/Release/net10.0/Kv.Steps"
VALUE_BYTES = 256
HOUR = 3_600
DAY = 24 * HOUR
REPLAY_ROUNDS = 3

# Longer than the service's reviews are apart.
REVIEW_SECONDS = 20


@contextlib.contextmanager
def new_cluster(regions: int, keys: int = 1_000) -> Iterator[Cluster]:
    with contextlib.closing(Cluster(".", Shape(regions, keys, VALUE_BYTES))) as cluster:
        cluster.start()
        yield cluster


def write_steps(folder: Path, steps: int, changes_per_step: int, keys: int) -> None:
    numbers = (steps, changes_per_step, keys, VALUE_BYTES)
    subprocess.run([str(STEPS), str(folder), *map(str, numbers)], check=True)


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def report_replay() -> None:
    """Each change has a key of its own, so the replay saves no write."""
    rows = 300 * HOUR
    with new_cluster(regions=1) as keeper:
        steps, backup = keeper.folder / FOLDER, keeper.folder / "backup"
        write_steps(steps, HOUR, rows // HOUR, rows)
        keeper.kvctl("restore", str(steps), "--at", "latest")
        keeper.kvctl("backup", str(backup))
        keeper.signal(signal.SIGSTOP)
        for _ in range(REPLAY_ROUNDS):
            replayed, restored = restore_seconds(str(steps), "--at", "latest"), restore_seconds(str(backup))
            print(f"{rows} rows: replay {replayed:.1f} s, restore {restored:.1f} s, ratio {restored / replayed:.2f}")


def restore_seconds(*words: str) -> float:
    with new_cluster(regions=1) as target:
        return seconds_of(lambda: target.kvctl("restore", *words))


def report_day() -> None:
    with new_cluster(regions=12) as cluster:
        folder = cluster.folder / FOLDER
        write_steps(folder, DAY, 116, 100_000)
        for path in folder.rglob("*.steps"):
            subprocess.run(["dd", f"if={path}", "iflag=nocache", "count=0", "status=none"], check=True)
        for cache in ("cold", "warm"):
            seconds = seconds_of(lambda: cluster.kvctl("archive", "history", FOLDER, "9e3779b97f4a7c15"))
            print(f"one key's history in {116 * DAY} changes, {cache} page cache: {seconds:.2f} s")
        cluster.start_load()
        service = cluster.start_service("archive", "run", str(folder))
        cluster.ask("put 256")
        time.sleep(3 * REVIEW_SECONDS)
        print(f"the service beside that day, at the peak rate: at most {peak_mib(service):.0f} MiB resident")


def report_backlog() -> None:
    keys = 3_000_000
    with new_cluster(regions=12, keys=keys) as cluster:
        service = start_archiving(cluster)
        service.kill()
        cluster.start_load()
        filled = time.time() * 1000
        service = cluster.start_service("archive", "run", str(cluster.folder / FOLDER))
        seconds = seconds_of(lambda: wait_until("the archive is current", lambda: archived_until(cluster) > filled))
        time.sleep(REVIEW_SECONDS)
        print(f"a backlog of {keys} keys: {seconds:.0f} s, at most {peak_mib(service):.0f} MiB resident")


def report_idle() -> None:
    """An idle archive grows only by its restore points, and by the step after each."""
    with new_cluster(regions=12) as cluster:
        cluster.start_load()
        start_archiving(cluster, "--point-interval", "1s")
        folder = cluster.folder / FOLDER
        points, space = count_points(folder), disk_bytes(folder)
        time.sleep(3 * REVIEW_SECONDS)
        per_point = (disk_bytes(folder) - space) / (count_points(folder) - points)
        print(f"an idle day with 24 restore points: {24 * per_point / 2**20:.2f} MiB of disk blocks")


def start_archiving(cluster: Cluster, *options: str) -> subprocess.Popen[bytes]:
    (cluster.folder / FOLDER).mkdir()
    service = cluster.start_service("archive", "run", str(cluster.folder / FOLDER), *options)
    wait_until("a step can be restored", lambda: archived_until(cluster) > 0)
    return service


def archived_until(cluster: Cluster) -> int:
    return max((int(span["until_unix_ms"]) for span in cluster.kvctl("backup", "list", FOLDER, "--spans")), default=0)


def count_points(folder: Path) -> int:
    return len(list(folder.glob("kv-*")))


def disk_bytes(folder: Path) -> int:
    return sum(path.stat().st_blocks * 512 for path in folder.rglob("*"))


REPORTS = {"replay": report_replay, "day": report_day, "backlog": report_backlog, "idle": report_idle}

if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    if not set(sys.argv[1:]) <= set(REPORTS):
        sys.exit(f"usage: archive_reads.py [{'] ['.join(REPORTS)}]")
    try:
        for name in sys.argv[1:] or REPORTS:
            REPORTS[name]()
    except (BenchError, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"archive_reads.py: {error}")
