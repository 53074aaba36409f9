import { html, note, regionLink, show, status, storeName, table } from "./dom.js";
import { bytes, duration, keyText, number, time } from "./format.js";
import { regionTable } from "./regions.js";

/** @type {<T extends { unixMs: number }>(items: T[], count: number) => T[]} */
const newest = (items, count) => items.sort((a, b) => b.unixMs - a.unixMs).slice(0, count);

/** @type {(request: SlowRequest) => Content[]} */
const slowRow = ({ unixMs, operation, regionId, error, user, caller, timing: { storeId, stages } }) => [
  time(unixMs),
  storeName(storeId),
  user || caller,
  error ? `${operation}: ${error}` : operation,
  regionLink(regionId),
  duration(stages.reduce((sum, stage) => sum + stage.nanoseconds, 0) / 1e9),
  stages.map((stage) => `${stage.name} ${duration(Math.round(stage.nanoseconds / 1e5) / 1e4)}`).join(", "),
];

/** @type {(caller: Caller) => Content[]} */
const callerRow = (caller) => [
  caller.user || caller.address,
  number(caller.requestsPerSecond),
  bytes(Math.round(caller.requestBytesPerSecond)),
  bytes(Math.round(caller.responseBytesPerSecond)),
  number(caller.rejectionsPerSecond),
];

/** @type {(sizes: Sizes) => void} */
export function showSizes({ levels, bytes: total, problem, ageMs }) {
  const rows = levels.map((one) => [html("code", {}, keyText(one.prefix)), bytes(one.bytes), bytes(one.diskBytes)]);
  const unlisted = levels.reduce((rest, one) => rest - one.bytes, total);
  if (unlisted > 0) rows.push(["not listed: keys without a /, and smaller prefixes", bytes(unlisted), "–"]);
  const list = table("Largest prefixes", ["Prefix:prose", "Size:number", "On disk:number"], rows);
  const age = `measured ${Math.round(ageMs / 1000)} s ago`;
  if (problem) show("sizes", note(`Unknown: ${problem}.`));
  else show("sizes", list, note(`All keys and values: about ${bytes(total)}, ${age}.`));
}

/** @type {(cluster: Cluster) => void} */
export function showActivity({ regions, operators, stores, callers }) {
  const callerColumns = ["Caller:prose", "Requests/s:number", "In/s:number", "Out/s:number", "Rejected/s:number"];
  show("callers", table("Busiest callers", callerColumns, callers.map(callerRow)));

  const empty = operators ? undefined : "Unknown: placement does not respond.";
  const hot = regions.filter((region) => region.load > 0).sort((a, b) => b.load - a.load);
  show("hot", regionTable("Hot regions", hot.slice(0, 10), empty));

  const running = (operators ?? [])
    .slice(0, 100)
    .map((one) => [regionLink(one.regionId), `${one.kind}: ${one.what}`, duration(one.beganMsAgo / 1000), one.reason]);
  show("operators", table("Operators", ["Region", "Change:prose", "Age:number", "Reason:prose"], running, empty));

  const slow = stores.flatMap((store) => store.diagnostics?.slowRequests ?? []);
  const slowColumns = ["Time", "Store", "Caller", "Operation", "Region", "Duration:number", "Stages:prose"];
  show("slow", table("Slow requests", slowColumns, newest(slow, 10).map(slowRow)));

  const events = stores.flatMap(({ info, diagnostics }) => diagnostics?.events.map((one) => ({ ...one, info })) ?? []);
  const rows = newest(events, 50).map((one) => [time(one.unixMs), storeName(one.info.id), status(one.level), one.text]);
  show("events", table("Events", ["Time", "Store", "Level", "Event:prose"], rows));
}
