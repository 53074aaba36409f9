// Rates and latencies, from the differences between two readings of the stores' counters.

const KEPT_MS = 300_000;
const WRITES = /"(put|delete|write|prepare|commit|resolve)"/;
const REROUTED = /"(not_leader|not_placement_leader|epoch_not_match|region_not_found|key_not_in_region)"/;

/** Oldest first. A latency is NaN where there was no request.
 * @type {Record<string, number>[]} */
export const points = [];

/** @type {{ unixMs: number, counters: Map<string, number> }} */
let last = { unixMs: 0, counters: new Map() };

/** @type {(stores: Store[]) => Map<string, number>} */
function countersOf(stores) {
  const counters = new Map();
  for (const { info, diagnostics } of stores) {
    for (const [, series, value] of (diagnostics?.metrics ?? "").matchAll(/^(kv_\S+) (\S+)$/gm)) {
      counters.set(`${series} ${info.id}`, Number(value));
    }
  }
  return counters;
}

/** Interpolates within the cumulative bucket that holds the quantile.
 * @type {(buckets: Map<number, number>, rank: number) => number} */
function quantile(buckets, rank) {
  let [lower, below] = [0, 0];
  for (const [upper, total] of buckets) {
    if (total >= rank) return lower + ((upper - lower) * (rank - below)) / (total - below);
    [lower, below] = [upper, total];
  }
  return lower;
}

/** @type {(cluster: Cluster) => void} */
export function record({ unixMs, stores }) {
  const before = last;
  last = { unixMs, counters: countersOf(stores) };
  if (before.unixMs === 0 || unixMs <= before.unixMs) return;

  const rates = { reads: 0, writes: 0, failed: 0, rerouted: 0 };
  /** @type {Map<number, number>} */
  const buckets = new Map();
  for (const [series, value] of last.counters) {
    // A counter that has fallen belongs to a store that restarted.
    const rate = (Math.max(0, value - (before.counters.get(series) ?? value)) * 1000) / (unixMs - before.unixMs);
    const bound = Number(/^kv_request_duration_seconds_bucket.*le="([\d.]+)"/.exec(series)?.[1]);
    if (bound) buckets.set(bound, (buckets.get(bound) ?? 0) + rate);
    if (series.startsWith("kv_request_duration_seconds_count")) rates[WRITES.test(series) ? "writes" : "reads"] += rate;
    if (series.startsWith("kv_request_errors_total")) rates[REROUTED.test(series) ? "rerouted" : "failed"] += rate;
  }
  const all = rates.reads + rates.writes;
  points.push({ unixMs, ...rates, median: quantile(buckets, all / 2), p99: quantile(buckets, all * 0.99) });
  while (points[0].unixMs < unixMs - KEPT_MS) points.shift();
}
