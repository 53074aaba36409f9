#!/usr/bin/env python3
"""Offers clusters more calls than they can serve, on a schedule. README.md describes the method."""

import argparse
import contextlib
import json
import signal
import statistics
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import NamedTuple

from clusters import BenchError, Cluster, Shape
from cpu_quota import limit_cpu
from scale_out import STORE_CORES

DONE, FAILED, IN_DOUBT, WRONG = range(4)
CLIENTS = {"dotnet": None, "python": "asyncio", "http": "http"}
TIMEOUT_SECONDS = 2
CALM_SHARE = 0.5
SLICE_SECONDS = 0.25
HTTP_CONNECTIONS = 1024
READS = ("get", "scan")
SYNC_MS = {"put": 5, "apart": 5, "hot": 20}

# The limits leave a capacity of which the generator can offer five times as much.
DISK_BYTES_PER_SECOND = 2_400_000
KEYS_AND_BYTES = {"get": (1_000, 64 << 10), "put": (5_000, 8 << 10), "apart": (5_000, 8 << 10)}
SMALL_VALUES = (20_000, 256)


class Call(NamedTuple):
    due: float
    seconds: float
    outcome: int


@dataclass(frozen=True)
class Point:
    """`offered` and `successful` are multiples of the capacity; `failed` and `in_doubt` are shares of the calls."""

    side: str
    client: str
    kind: str
    capacity: float
    offered: float
    successful: float
    failed: float
    in_doubt: float
    p99_ms: float
    recovery_seconds: float
    lost_lock: bool

    def __str__(self) -> str:
        return (
            f"{self.side} {self.client:6} {self.kind:5} {self.offered:3} x {self.capacity:6.0f}/s: "
            f"{self.successful:.2f} successful, {self.failed:6.1%} failed, {self.in_doubt:6.2%} in doubt, "
            f"p99 {self.p99_ms:5.0f} ms, normal after {self.recovery_seconds:.2f} s"
            + (", LOCK LOST" if self.lost_lock else "")
        )


def run(cluster: Cluster, command: str) -> tuple[list[Call], bool]:
    lost, *numbers = cluster.ask(command)
    calls = [Call(due / 1e6, time / 1e6, end) for due, time, end in zip(numbers[::3], numbers[1::3], numbers[2::3])]
    if any(call.outcome == WRONG for call in calls):
        raise BenchError(f"{cluster.name} has returned a wrong result for '{command}'")
    return calls, bool(lost)


def rate_of(calls: list[Call], begin: float, end: float) -> float:
    """A success that comes long after the timeout does not count."""
    timely = [call for call in calls if call.outcome == DONE and call.seconds < 1.25 * TIMEOUT_SECONDS]
    return sum(begin <= call.due + call.seconds < end for call in timely) / (end - begin)


def p99_of(calls: list[Call]) -> float:
    times = sorted(call.seconds for call in calls if call.outcome == DONE)
    return times[len(times) * 99 // 100] if times else TIMEOUT_SECONDS


def recovery_of(calls: list[Call], end: float, normal: float) -> float:
    """The time from the end of the overload to two slices in a row without a failure, and with a normal median."""
    slices: dict[int, list[Call]] = {}
    for call in calls:
        slices.setdefault(int((call.due - end) // SLICE_SECONDS), []).append(call)
    good = {
        number
        for number, some in slices.items()
        if all(call.outcome == DONE for call in some) and statistics.median(call.seconds for call in some) <= normal
    }
    return SLICE_SECONDS * min((one for one in good if one >= 0 and one + 1 in good), default=float("inf"))


def find_capacity(cluster: Cluster, client: str, kind: str) -> float:
    run(cluster, f"saturate {kind} 8 1")
    callers = (1, 32) if kind == "hot" and client != "http" else (32, 256)
    capacity = max(rate_of(run(cluster, f"saturate {kind} {count} 5")[0], 1, 5) for count in callers)
    if capacity == 0:
        raise BenchError(f"{cluster.name} serves no {kind} under its limits")
    return capacity


def measure(cluster: Cluster, client: str, kind: str, options: argparse.Namespace) -> list[Point]:
    open_max = HTTP_CONNECTIONS if client == "http" else 1 << 30
    capacity = find_capacity(cluster, client, kind)
    calm = f"{CALM_SHARE * capacity} {2 * TIMEOUT_SECONDS}"
    normal = p99_of(run(cluster, f"offer {kind} {open_max} {calm}")[0])
    points = []
    for times in options.times:
        after = calm if times > 1 else ""
        calls, lost = run(cluster, f"offer {kind} {open_max} {times * capacity} {options.seconds} {after}".strip())
        during = [call for call in calls if call.due < options.seconds]
        writes = [] if kind in READS else during
        point = Point(
            cluster.target,
            client,
            kind,
            capacity,
            offered=times,
            successful=rate_of(calls, 1.5 * TIMEOUT_SECONDS, options.seconds) / capacity,
            failed=sum(call.outcome != DONE for call in during) / len(during),
            in_doubt=sum(call.outcome == IN_DOUBT for call in writes) / len(during),
            p99_ms=1000 * p99_of(during),
            recovery_seconds=recovery_of(calls, options.seconds, normal) if after else 0,
            lost_lock=lost,
        )
        print(point, flush=True)
        points.append(point)
    return points


@contextlib.contextmanager
def limited_cluster(side: str, client: str, kind: str, limits_cpu: bool) -> Iterator[Cluster]:
    is_small = limits_cpu and kind not in READS
    keys, value_bytes = SMALL_VALUES if is_small else KEYS_AND_BYTES.get(kind, SMALL_VALUES)
    shape = Shape(2, keys, value_bytes, via=CLIENTS[client], sync_delay_ms=SYNC_MS.get(kind, 0))
    description = f"{side} KV_MEMORY_BYTESMAX=512MiB BENCH_TIMEOUT_MS={1000 * TIMEOUT_SECONDS}"
    with contextlib.ExitStack() as cgroups, contextlib.closing(Cluster(description, shape)) as cluster:
        cluster.start()
        cluster.start_load()
        # By HTTP, the hot key gets adds. Thousands of those share a sync.
        if limits_cpu or kind in READS or (client, kind) == ("http", "hot"):
            for store in cluster.stores:
                limit_cpu(store.pid, STORE_CORES, cgroups)
        else:
            (cluster.folder / "disk-rate").write_text(str(DISK_BYTES_PER_SECOND))
        yield cluster


def plot(points: list[Point], path: Path) -> None:
    points = sorted(points, key=lambda point: (point.kind, point.side, point.client, point.offered))
    kinds = list(dict.fromkeys(point.kind for point in points))
    script = [f"set terminal svg size {300 * len(kinds)},560 background 'white' noenhanced font 'sans,11'"]
    script += [f"set multiplot layout 2,{len(kinds)}", "set xlabel 'offered / capacity'", "set xtics 1", "set grid"]
    script += ["set xrange [0:*]", "set yrange [0:*]", "set key below"]
    for figure, label in ("successful", "successful / capacity"), ("p99_ms", "p99 of successful calls, ms"):
        for kind in kinds:
            curves: dict[str, list[str]] = {}
            for point in (point for point in points if point.kind == kind):
                name = point.client if point.side == "." else f"{Path(point.side).name} {point.client}"
                curves.setdefault(name.replace("'", "''"), []).append(f"{point.offered} {getattr(point, figure)}")
            script += [f"set title '{kind}'", f"set ylabel '{label}'"]
            script.append("plot " + ", ".join(f"'-' with linespoints title '{name}'" for name in curves))
            script += [line for curve in curves.values() for line in (*curve, "e")]
    path.write_text(subprocess.check_output(["gnuplot"], input="\n".join(script) + "\n", text=True))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sides", nargs="*", help="checkouts, or etcd")
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=list(CLIENTS))
    kinds = ["get", "put", "scan", "apart", "hot"]
    parser.add_argument("--kinds", nargs="+", choices=kinds, default=kinds)
    parser.add_argument("--times", nargs="+", type=float, default=[0.8, 2, 5], help="multiples of the capacity")
    parser.add_argument("--seconds", type=float, default=8, help="of each overload")
    parser.add_argument("--limit-cpu", action="store_true", help="for writes too, instead of their disks' rate")
    parser.add_argument("--json", type=Path, default=Path("artifacts/overload.jsonl"), help="results are appended")
    parser.add_argument("--plot", type=Path, help="an SVG file for all results in that file; needs gnuplot")
    options = parser.parse_args()
    for side in options.sides:
        for client in ["dotnet"] if side == "etcd" else options.clients:
            for kind in options.kinds:
                with limited_cluster(side, client, kind, options.limit_cpu) as cluster:
                    points = measure(cluster, client, kind, options)
                with options.json.open("a") as file:
                    file.writelines(json.dumps(asdict(point)) + "\n" for point in points)
    if options.plot:
        plot([Point(**json.loads(line)) for line in options.json.read_text().splitlines()], options.plot)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"overload.py: {error}")
