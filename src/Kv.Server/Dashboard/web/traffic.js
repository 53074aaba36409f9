// The points of the charts, from the differences between two samples of each store.

const KEPT_MS = 3_600_000;
const SAMPLE_MS = 10_000;
const COUNTS = /** @type {const} */ (["reads", "writes", "failed", "rerouted"]);

/** Oldest first. The figures of one store have names such as "cpu store 1". One that is not known is NaN, or absent.
 * @type {Record<string, number>[]} */
export const points = [];

/** @type {Map<number, Sample>} */
const newest = new Map();
let recordedAt = 0;

/** Interpolates within the cumulative bucket that holds the quantile.
 * @type {(bounds: number[], buckets: number[], rank: number) => number} */
function quantile(bounds, buckets, rank) {
  let [lower, below] = [0, 0];
  for (const [i, total] of buckets.entries()) {
    if (total >= rank) return lower + ((bounds[i] - lower) * (rank - below)) / (total - below);
    [lower, below] = [bounds[i], total];
  }
  return lower;
}

/** @type {(unixMs: number, bounds: number[], samples: [number, Sample | undefined][]) => void} */
function addPoint(unixMs, bounds, samples) {
  /** @type {Record<string, number>} */
  const point = { unixMs };
  const allBuckets = bounds.map(() => 0);
  for (const [store, sample] of samples) {
    const before = newest.get(store);
    if (sample) newest.set(store, sample);
    if (!sample || !before || sample.unixMs <= before.unixMs) continue;

    /** A count that has fallen belongs to a store that restarted.
     * @type {(figure: (of: Sample) => number) => number} */
    const rate = (figure) => (Math.max(0, figure(sample) - figure(before)) * 1000) / (sample.unixMs - before.unixMs);
    const buckets = bounds.map((_, i) => rate((of) => of.buckets[i]));
    for (const [i, total] of buckets.entries()) allBuckets[i] += total;
    for (const name of COUNTS) point[name] = (point[name] ?? 0) + rate((of) => of[name]);
    point[`p99 store ${store}`] = quantile(bounds, buckets, rate((of) => of.reads + of.writes) * 0.99);
    point[`cpu store ${store}`] = sample.cpuSeconds ? rate((of) => of.cpuSeconds) : Number.NaN;
    point[`memory store ${store}`] = sample.memoryBytes || Number.NaN;
    point[`free store ${store}`] = sample.freeBytes || Number.NaN;
  }
  const all = point.reads + point.writes;
  if (Number.isNaN(all)) return;
  point.median = quantile(bounds, allBuckets, all / 2);
  point.p99 = quantile(bounds, allBuckets, all * 0.99);
  points.push(point);
  while (points[0].unixMs < unixMs - KEPT_MS) points.shift();
}

/** Whether the totals lack this store's requests for more than a moment.
 * @type {(store: number) => boolean} */
export function hasGap(store) {
  let seenAt = points[0]?.unixMs;
  return points.some((point) => {
    if (`p99 store ${store}` in point) seenAt = point.unixMs;
    return point.unixMs - seenAt > 2 * SAMPLE_MS;
  });
}

/** Whether the page has just opened, or was hidden or paused for a while.
 * @type {(cluster: Cluster) => boolean} */
export const lacksHistory = ({ unixMs }) => unixMs - recordedAt > 3 * SAMPLE_MS;

/** Replaces all points. Samples are placed by their order, since the clocks of stores may differ.
 * @type {(cluster: Cluster, history: StoreSamples[]) => void} */
export function restore({ unixMs, bounds }, history) {
  points.length = 0;
  newest.clear();
  for (let age = Math.max(0, ...history.map(({ samples }) => samples.length)) - 1; age > 0; age--) {
    /** @type {[number, Sample | undefined][]} */
    const sampled = history.map(({ store, samples }) => [store, samples.at(-1 - age)]);
    addPoint(unixMs - (age - 0.5) * SAMPLE_MS, bounds, sampled);
  }
}

/** @type {(cluster: Cluster) => void} */
export function record({ unixMs, bounds, stores }) {
  recordedAt = unixMs;
  /** @type {[number, Sample | undefined][]} */
  const sampled = stores.map(({ info, diagnostics }) => [info.id, diagnostics?.samples.at(-1)]);
  addPoint(unixMs, bounds, sampled);
}
