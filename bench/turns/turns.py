"""Gives clusters turns under the same load, and compares what they have done."""

import math
import signal
import statistics
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from clusters import Cluster

BLOCKS = 10
TURN_SECONDS = 0.1
BUCKETS_PER_DOUBLING = 32

# Student's t for 95 % and BLOCKS - 1 degrees of freedom.
T_95 = 2.262


@dataclass
class Tally:
    """The measured blocks of one side."""

    operations: list[int] = field(default_factory=list)
    seconds: list[float] = field(default_factory=list)
    latencies: Counter[int] = field(default_factory=Counter)
    thread_ns: Counter[str] = field(default_factory=Counter)
    resident_mb: list[float] = field(default_factory=list)

    # Of all stores, including the warm-up's operations; NaN = not measured.
    allocated_bytes_per_operation: float = math.nan

    # In place of the latencies: the percentiles that a program has reported for each block.
    reported_ms: list[dict[float, float]] = field(default_factory=list)

    @property
    def rate(self) -> float:
        return sum(self.operations) / sum(self.seconds)

    def add(self, cluster: Cluster, latencies: list[int], seconds: float) -> None:
        self.operations.append(sum(latencies))
        self.seconds.append(seconds)
        self.latencies.update(dict(enumerate(latencies)))
        self.resident_mb.append(resident_mb(cluster))

    def shares(self) -> list[float]:
        """The rate of each block, relative to the whole."""
        return [count / seconds / self.rate for count, seconds in zip(self.operations, self.seconds)]

    def percentile_ms(self, share: float) -> float:
        if self.reported_ms:
            return statistics.median(block[share] for block in self.reported_ms)
        seen = 0
        for bucket in sorted(self.latencies):
            seen += self.latencies[bucket]
            if seen >= share * sum(self.operations):
                return math.pow(2, (bucket + 0.5) / BUCKETS_PER_DOUBLING) / 1000
        return math.nan


def ratio_of(side: Tally, first: Tally) -> tuple[float, float]:
    """The ratio of the rates and half of its 95 % interval. What slows both sides in a block cancels out."""
    ratio = side.rate / first.rate
    differences = [own - other for own, other in zip(side.shares(), first.shares())]
    return ratio, ratio * T_95 * statistics.stdev(differences) / math.sqrt(len(differences))


def thread_times(cluster: Cluster) -> Counter[str]:
    times: Counter[str] = Counter()
    for store in cluster.stores:
        for task in Path(f"/proc/{store.pid}/task").iterdir():
            try:
                times[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
            except OSError:
                continue  # The thread has ended.
    return times


def resident_mb(cluster: Cluster) -> float:
    pages = [Path(f"/proc/{store.pid}/status").read_text() for store in cluster.stores]
    return sum(int(page.partition("VmRSS:")[2].split()[0]) for page in pages) * 1024 / 1e6


def frozen_block(clusters: list[Cluster], seconds: float) -> list[tuple[list[int], float]]:
    """All sides are frozen before and after. Returns the latencies and the running time of each."""
    turns = max(1, round(seconds / TURN_SECONDS))
    running = [0.0] * len(clusters)
    latencies = []
    for turn in range(1, turns + 1):
        for i, cluster in enumerate(clusters):
            began = time.monotonic()
            cluster.signal(signal.SIGCONT)
            time.sleep(TURN_SECONDS)
            if turn == turns:
                latencies.append(cluster.ask("take"))
            cluster.signal(signal.SIGSTOP)
            running[i] += time.monotonic() - began
    return list(zip(latencies, running))


def unfrozen_block(loads: dict[Cluster, str], seconds: float) -> list[tuple[list[int], float]]:
    """The other sides are idle meanwhile, and may still compact."""
    results = []
    for cluster, load in loads.items():
        began = time.monotonic()
        cluster.ask(load)
        time.sleep(seconds)
        cluster.ask("put 0")
        running = time.monotonic() - began
        results.append((cluster.ask("take"), running))
    return results


def measure(loads: dict[Cluster, str], seconds: float, freezes: bool) -> list[Tally]:
    clusters = list(loads)

    def block(length: float) -> list[tuple[list[int], float]]:
        return frozen_block(clusters, length) if freezes else unfrozen_block(loads, length)

    meters = [cluster for cluster in clusters if not cluster.shape.secure]
    allocated = {cluster: cluster.allocated_bytes() for cluster in meters}
    if freezes:
        for cluster, load in loads.items():
            cluster.ask(load)
        for cluster in clusters:
            cluster.signal(signal.SIGSTOP)
    warm_up = [sum(latencies) for latencies, _ in block(1)]
    tallies = [Tally() for _ in clusters]
    before = [thread_times(cluster) for cluster in clusters]
    for _ in range(BLOCKS):
        for cluster, tally, (latencies, running) in zip(clusters, tallies, block(seconds / BLOCKS)):
            tally.add(cluster, latencies, running)
    for cluster, tally, times in zip(clusters, tallies, before):
        tally.thread_ns = thread_times(cluster) - times
        cluster.signal(signal.SIGCONT)
    for cluster in clusters:
        cluster.ask("put 0")
    for cluster, tally, unmeasured in zip(clusters, tallies, warm_up):
        if cluster in allocated:
            operations = unmeasured + sum(tally.operations) + sum(cluster.ask("take"))
            tally.allocated_bytes_per_operation = (cluster.allocated_bytes() - allocated[cluster]) / operations
    return tallies


def report(title: str, names: list[str], tallies: list[Tally], has_latency: bool, has_threads: bool) -> None:
    print(f"\n{title}\n    ops/s  ratio   ±95%  CPU µs      MB  p50 ms  p99 ms")
    for name, tally in zip(names, tallies):
        ratio, error = ratio_of(tally, tallies[0])
        per_operation = 1e-3 / sum(tally.operations)
        line = f"{tally.rate:9.0f}{ratio:7.3f}{error:7.3f}{tally.thread_ns.total() * per_operation:8.1f}"
        line += f"{statistics.mean(tally.resident_mb):8.0f}"
        for share in (0.5, 0.99):
            line += f"{tally.percentile_ms(share):8.2f}" if has_latency else f"{'-':>8}"
        print(f"{line}  {name}", flush=True)
        if has_threads:
            busiest = tally.thread_ns.most_common(10)
            print(" " * 10, ", ".join(f"{thread} {ns * per_operation:.1f}" for thread, ns in busiest))
            print(" " * 10, f"allocated: {tally.allocated_bytes_per_operation:.0f} bytes per operation")
