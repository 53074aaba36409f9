#!/usr/bin/env python3
"""Measures a standby: its first copy, its lag, and its cost to the primary. README.md describes the method."""

import argparse
import contextlib
import dataclasses
import os
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

from clusters import BenchError, Cluster, Shape
from turns import BLOCKS, Tally, report, thread_times

CALLERS = 256
WARM_UP_SECONDS = 4

# No multiple of a step's interval.
SAMPLE_SECONDS = 0.7


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--lag", type=float, default=0, help="seconds at half the peak rate of puts")
    parser.add_argument("--cost", type=float, default=0, help="seconds at the peak rate, with and without a standby")
    parser.add_argument("--send-apart", action="store_true", help="--cost runs `send` on the standby's core")
    parser.add_argument("--regions", type=int, default=12, help="initial regions of the primary")
    parser.add_argument("--stores", type=int, default=3, help="stores of the primary")
    parser.add_argument("--keys", type=int, default=100_000, help="keys that are loaded first, at least 1000")
    parser.add_argument("--value", type=int, default=256, help="bytes of a value")
    return parser.parse_args()


def run_load(cluster: Cluster, load: str, seconds: float, tally: Tally) -> None:
    cluster.ask(load)
    time.sleep(WARM_UP_SECONDS)
    cluster.ask("take")
    before = thread_times(cluster)
    began = time.monotonic()
    time.sleep(seconds)
    tally.add(cluster, cluster.ask("take"), time.monotonic() - began)
    tally.thread_ns += thread_times(cluster) - before
    cluster.ask("put 0")


def follow(primary: Cluster, standby: Cluster) -> list[subprocess.Popen[bytes]]:
    """Returns the two services when the first copy is applied."""
    began = time.monotonic()
    standby.kvctl("standby", "init", "--primary", primary.seeds, "--allow-open")
    services = [standby.start_service("standby", *words) for words in (["send", "--primary", primary.seeds], ["apply"])]
    while standby.kvctl("standby", "status")["applied_unix_ms"] is None:
        time.sleep(SAMPLE_SECONDS)
    print(f"first copy: {time.monotonic() - began:.0f} s")
    return services


def report_lag(standby: Cluster, seconds: float) -> None:
    lags, backlogs = [], []
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        status = standby.kvctl("standby", "status")
        lags.append(status["lag_ms"] / 1000)
        backlogs.append(status["steps_sent"] - status["steps_applied"])
        time.sleep(SAMPLE_SECONDS)
    p99 = statistics.quantiles(lags, n=100, method="inclusive")[-1]
    print(f"lag: median {statistics.median(lags):.2f} s, p99 {p99:.2f} s, longest {max(lags):.2f} s")
    print(f"at most {max(backlogs)} steps were not applied yet")
    print(standby.kvctl("standby", "status"))


def measure_lag(primary: Cluster, standby: Cluster, seconds: float) -> list[subprocess.Popen[bytes]]:
    peak, alone, followed = Tally(), Tally(), Tally()
    run_load(primary, f"put {CALLERS}", 10, peak)
    load = f"put {CALLERS} {peak.rate / 2:.0f}"
    run_load(primary, load, 10, alone)
    services = follow(primary, standby)
    primary.ask(load)
    time.sleep(WARM_UP_SECONDS)
    primary.ask("take")
    began = time.monotonic()
    report_lag(standby, seconds)
    followed.add(primary, primary.ask("take"), time.monotonic() - began)
    primary.ask("put 0")
    for name, tally in {"peak": peak, "half": alone, "half with a standby": followed}.items():
        print(f"{name}: {tally.rate:.0f} puts per second, p99 {tally.percentile_ms(0.99):.1f} ms")
    return services


def pin(pids: list[int], core: int) -> None:
    for pid in pids:
        for task in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(task.name), {core})


def measure_cost(
    alone: Cluster, primary: Cluster, standby: Cluster, seconds: float, is_send_apart: bool
) -> list[subprocess.Popen[bytes]]:
    send, apply = follow(primary, standby)
    first, second, *_ = os.sched_getaffinity(0)
    pin([*alone.pids, *primary.pids], first)
    pin([send.pid], second if is_send_apart else first)
    pin([standby.stores[0].pid, apply.pid], second)
    tallies = {alone: Tally(), primary: Tally()}
    for _ in range(BLOCKS):
        for cluster, tally in tallies.items():
            run_load(cluster, f"put {CALLERS}", seconds / BLOCKS, tally)
    report("the primary on one core", ["alone", "with a standby"], list(tallies.values()), True, False)
    return [send, apply]


def main() -> None:
    options = read_options()
    shape = Shape(options.regions, options.keys, options.value, stores=options.stores)
    with contextlib.ExitStack() as stack:

        def start(shape: Shape, has_load: bool) -> Cluster:
            cluster = stack.enter_context(contextlib.closing(Cluster(".", shape)))
            cluster.start()
            if has_load:
                cluster.start_load()
            return cluster

        primary = start(shape, has_load=True)
        standby = start(dataclasses.replace(shape, regions=1, stores=1), has_load=False)
        if options.cost > 0:
            services = measure_cost(start(shape, has_load=True), primary, standby, options.cost, options.send_apart)
        elif options.lag > 0:
            services = measure_lag(primary, standby, options.lag)
        else:
            services = follow(primary, standby)
        for name, service in zip(("send", "apply"), services):
            kibibytes = int(Path(f"/proc/{service.pid}/status").read_text().partition("VmHWM:")[2].split()[0])
            print(f"{name}: at most {kibibytes / 1024:.0f} MiB resident")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"standby.py: {error}")
