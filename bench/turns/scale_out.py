#!/usr/bin/env python3
"""Compares clusters of several sizes, in which each store has a tenth of a core. README.md describes the method."""

import argparse
import contextlib
import signal
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import BenchError, Cluster, Shape, wait_until
from cpu_quota import limit_cpu
from turns import Tally, measure, ratio_of, report

CALLERS_PER_STORE = 85
STORE_CORES = 0.1


def fix_groups(cluster: Cluster) -> None:
    """The control: moves each region by hand into one of several groups of three stores."""
    stores = sorted(store["id"] for store in cluster.kvctl("store", "list"))
    regions = [region["id"] for region in cluster.kvctl("region", "list") if region["id"] != 1]
    moves = []
    for first in range(3, len(stores), 3):
        group = ",".join(str(store) for store in stores[first : first + 3])
        moves += [(f"--region={region}", f"--add={group}") for region in regions[first // 3 :: len(stores) // 3]]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda move: cluster.kvctl("region", "change-peers", *move, "--remove=1,2,3"), moves))


def voter_sets(cluster: Cluster) -> Counter[tuple[int, ...]]:
    regions = cluster.kvctl("region", "list")
    return Counter(tuple(sorted(region["store_ids"])) for region in regions)


def is_even(cluster: Cluster) -> bool:
    stores = cluster.kvctl("store", "list")
    counts = [[store[name] for store in stores] for name in ("peer_count", "leader_count")]
    return all(max(each) - min(each) <= 2 for each in counts) and not cluster.kvctl("operator", "list")


def grow(cluster: Cluster, layout: str) -> None:
    cluster.start()
    if layout.endswith("g"):
        cluster.kvctl("config", "set", "placement.peerMovesMax", "0")
    while len(cluster.stores) < int(layout.rstrip("g")):
        cluster.add_store()

    def all_up() -> bool:
        return [store["state"] for store in cluster.kvctl("store", "list")] == ["up"] * len(cluster.stores)

    wait_until("all stores have joined", all_up)
    if layout.endswith("g"):
        fix_groups(cluster)
    wait_until("replicas and leaders are even", lambda: is_even(cluster))
    print(f"{layout}: regions by their stores: {dict(voter_sets(cluster).most_common())}", flush=True)


def plot(layouts: list[str], results: dict[str, list[Tally]], path: Path) -> None:
    """Draws each kind's rate, divided by that of the first layout. The controls are left out."""
    first = int(layouts[0].rstrip("g"))
    script = ["set terminal svg size 560,380 background 'white' noenhanced font 'sans,12'", "set grid"]
    script += ["set xlabel 'stores'", f"set ylabel 'rate / rate of {first} stores'", "set key top left"]
    script += ["set xrange [2:10]", "set xtics 3", "set yrange [0:*]"]
    curves = [f"'-' with yerrorlines linewidth 2 title '{kind}'" for kind in results]
    script.append(f"plot {', '.join(curves)}, x / {first}.0 dashtype 2 linecolor 'gray40' title 'proportional'")
    for tallies in results.values():
        for layout, tally in zip(layouts, tallies):
            if not layout.endswith("g"):
                ratio, error = ratio_of(tally, tallies[0])
                script.append(f"{layout} {ratio} {error}")
        script.append("e")
    path.write_text(subprocess.check_output(["gnuplot"], input="\n".join(script) + "\n", text=True))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("side", help="a built checkout, and any variables: 'PATH NAME=VALUE'")
    parser.add_argument("--layouts", nargs="+", default=["3", "9", "9g"], choices=["3", "6", "6g", "9", "9g"])
    parser.add_argument("--kinds", nargs="+", default=["get", "put"], choices=["get", "put", "scan", "grow"])
    parser.add_argument("--seconds", type=float, default=30, help="per layout and kind")
    parser.add_argument("--plot", type=Path, help="an SVG file for the results; needs gnuplot")
    options = parser.parse_args()
    results: dict[str, list[Tally]] = {}
    with contextlib.ExitStack() as cgroups, contextlib.ExitStack() as running:
        clusters = []
        for layout in options.layouts:
            stores = int(layout.rstrip("g"))
            cluster = Cluster(options.side, Shape(regions=8 * stores, keys=5_000 * stores, value_bytes=256))
            clusters.append(running.enter_context(contextlib.closing(cluster)))
        with ThreadPoolExecutor() as pool:
            list(pool.map(grow, clusters, options.layouts))
        for cluster in clusters:
            cluster.start_load()
            for store in cluster.stores:
                limit_cpu(store.pid, STORE_CORES, cgroups)
        for kind in options.kinds:
            loads = {cluster: f"{kind} {CALLERS_PER_STORE * len(cluster.stores)}" for cluster in clusters}
            results[kind] = measure(loads, options.seconds, freezes=False)
            report(kind, options.layouts, results[kind], True, False)
    if options.plot:
        plot(options.layouts, results, options.plot)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (BenchError, OSError) as error:
        sys.exit(f"scale_out.py: {error}")
