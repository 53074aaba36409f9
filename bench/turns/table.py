#!/usr/bin/env python3
"""Times each operation through each interface beside etcd or another checkout. README.md describes the method."""

import argparse
import contextlib
import math
import re
import signal
import statistics
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from clusters import BenchError, Cluster, Shape, wait_until
from delay import DelayedLoopback
from table_drivers import INTERFACES, CommandLine, Driver
from table_plan import ATOMIC, DRAFT_COUNT, Plan, Work
from turns import thread_times

TURN_SECONDS = 0.05
FIRST_WARM_UP_SECONDS = 2
WARM_UP_SECONDS = 0.2
ROUNDS_MIN = 3

# A cell ends early once it has so many rounds, and its interval is so narrow.
ROUNDS_ENOUGH = 6
INTERVAL_ENOUGH = 0.1

# The stores rest once they use less than this share of a core.
IDLE_CORES = 0.15

LARGEST_PACKET_BYTES = 65_000


@dataclass(frozen=True)
class Cell:
    interface: str
    work: Work

    # The calls per second of each round: the baseline's, and the side's.
    rounds: list[tuple[float, float]]

    failures: list[str] = field(default_factory=list)

    @property
    def ratio(self) -> float:
        return statistics.geometric_mean(own / other for other, own in self.rounds)

    @property
    def interval(self) -> float:
        """Half of the 95 % interval, as a share of the ratio. The factor approximates Student's t."""
        logarithms = [math.log(own / other) for other, own in self.rounds]
        factor = 1.96 + 2.4 / (len(logarithms) - 1) + 4.6 / (len(logarithms) - 1) ** 2
        return math.expm1(factor * statistics.stdev(logarithms) / math.sqrt(len(logarithms)))

    @property
    def is_atomic_by_gateway(self) -> bool:
        return self.work.operation in ATOMIC and self.interface != "dotnet"

    def __str__(self) -> str:
        other, own = (statistics.geometric_mean(rates) for rates in zip(*self.rounds))
        figures = f"{self.ratio:7.2f} {self.interval:5.0%} {own:10.1f} {other:10.1f}"
        return f"{figures}  {self.interface:11}{self.work.title}"


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("baseline", help="etcd, or 'CHECKOUT [NAME=VALUE...]'")
    parser.add_argument("side", help="'CHECKOUT [NAME=VALUE...]'")
    parser.add_argument("--seed", type=int, default=1, help="chooses the keys, the sizes and the regions")
    parser.add_argument("--rows", type=int, default=400_000, help="at least 20,000")
    parser.add_argument("--only", default="", help="a regular expression for cells, such as 'python (get|put)'")
    parser.add_argument("--seconds", type=float, default=2, help=f"for a cell, unless {ROUNDS_MIN} rounds take longer")
    parser.add_argument("--rtt", type=float, default=0, help="milliseconds added to each round trip; needs root")
    options = parser.parse_args()
    if options.rows < 20_000 or options.rtt < 0:
        parser.error("--rows is at least 20,000, and --rtt at least 0")
    return options


def is_resting(clusters: list[Cluster]) -> bool:
    before = sum(thread_times(cluster).total() for cluster in clusters)
    time.sleep(0.5)
    return sum(thread_times(cluster).total() for cluster in clusters) - before < IDLE_CORES * 0.5e9


def warm_up(drivers: list[Driver | CommandLine], plan: Plan) -> None:
    """Runs the calls of one key until a just-in-time compiler has seen their common code."""
    for driver in drivers:
        if isinstance(driver, Driver):
            for operation in "get", "put":
                driver.run(Work(operation, "rows", plan.value_bytes, callers=4), FIRST_WARM_UP_SECONDS)


def measure(drivers: list[Driver | CommandLine], fillers: list[Driver], plan: Plan, cell: Cell, seconds: float) -> None:
    """The sides take turns, and each goes first in every second round."""
    work = cell.work
    deletes_all = work.keys == "drafts" and work.count == DRAFT_COUNT

    def turn(side: int, length: float, *, fills: bool) -> float:
        if fills:
            fillers[side].run(plan.fill_of(work.keys), 0)
        return drivers[side].run(work, 0 if deletes_all else length)

    for side in range(2):
        turn(side, WARM_UP_SECONDS, fills=work.keys == "drafts")
    began = time.monotonic()
    while len(cell.rounds) < ROUNDS_MIN or time.monotonic() - began < seconds:
        order = (0, 1) if len(cell.rounds) % 2 == 0 else (1, 0)
        length = TURN_SECONDS if work.callers == 1 else 3 * TURN_SECONDS
        rates = {side: turn(side, length, fills=deletes_all) for side in order}
        cell.rounds.append((rates[0], rates[1]))
        if len(cell.rounds) >= ROUNDS_ENOUGH and cell.interval <= INTERVAL_ENOUGH:
            return


def run_interface(
    interface: str, clusters: list[Cluster], fillers: list[Driver], plan: Plan, options: argparse.Namespace
) -> list[Cell]:
    offers = CommandLine.offers if interface == "kvctl" else Driver.offers
    works = [work for work in plan.works if offers(work) and re.search(options.only, f"{interface} {work.title}")]
    cells = [Cell(interface, work, []) for work in works]
    if not cells:
        return []
    wait_until("the stores rest", lambda: is_resting(clusters))
    with contextlib.ExitStack() as stack:
        drivers: list[Driver | CommandLine] = []
        for cluster in clusters:
            drivers.append(CommandLine(cluster, plan) if interface == "kvctl" else Driver(interface, cluster, plan))
            stack.callback(drivers[-1].close)
        warm_up(drivers, plan)
        for cell in cells:
            try:
                measure(drivers, fillers, plan, cell, options.seconds)
            except BenchError as error:
                cell.failures.append(f"{interface} {cell.work.title}: {error}")
            if cell.work.writes_much or cell.failures:
                wait_until("the stores rest", lambda: is_resting(clusters))
            print(cell.failures[0] if cell.failures else cell, file=sys.stderr, flush=True)
    return cells


def report(cells: list[Cell]) -> None:
    print("  ratio  ±95%    calls/s   baseline  interface  work")
    for cell in sorted(cells, key=lambda one: one.ratio):
        print(cell)
    for title, is_atomic in ("atomic writes through the gateway", True), ("the other cells", False):
        if ratios := [cell.ratio for cell in cells if cell.is_atomic_by_gateway == is_atomic]:
            print(f"{title}: the worst is {min(ratios):.2f}, and the median {statistics.median(ratios):.2f}")
    print(f"{sum(cell.ratio >= 2 for cell in cells)} of {len(cells)} cells are at least twice as fast")


def main() -> None:
    options = read_options()
    network = DelayedLoopback(LARGEST_PACKET_BYTES) if options.rtt > 0 else None
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvtable-")))
        plan = Plan(options.seed, options.rows, folder)
        print(f"seed {options.seed}: {plan.describe()}", flush=True)
        shape = Shape(len(plan.split_keys) + 1, plan.row_count, plan.value_bytes, split_keys=tuple(plan.split_keys))
        sides = (options.baseline, options.side)
        clusters = [stack.enter_context(contextlib.closing(Cluster(side, shape))) for side in sides]
        fillers = []
        for cluster in clusters:
            cluster.start()
            fillers.append(stack.enter_context(contextlib.closing(Driver("dotnet", cluster, plan))))
            for keys in "rows", "large":
                fillers[-1].run(plan.fill_of(keys), 0)
        if network:
            network.set_round_trip(options.rtt)
        cells = [cell for one in INTERFACES for cell in run_interface(one, clusters, fillers, plan, options)]
    if not cells:
        raise BenchError(f"no cell matches '{options.only}'")
    report([cell for cell in cells if not cell.failures])
    if failures := [failure for cell in cells for failure in cell.failures]:
        raise BenchError("\n".join(["these cells have failed:", *failures]))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"table.py: {error}")
