import { showChart } from "./chart.js";
import { byId, colorOf, html, note, show, status, storeName, table } from "./dom.js";
import { bytes, duration, number } from "./format.js";
import { showKeySpace } from "./key-space.js";
import { hasGap, points } from "./traffic.js";

const LINKS_SHOWN_MAX = 45;

/** @type {(store: Store) => Content[]} */
function storeRow({ info, state, troubles, responds, leaders, peers, dataBytes, freeBytes }) {
  const labels = Object.entries(info.labels).map(([name, value]) => `${name}=${value}`);
  const figures = [leaders, peers, bytes(dataBytes), freeBytes ? bytes(freeBytes) : "–"];
  return [
    storeName(info.id),
    html("div", {}, status(state), html("div", { class: "muted" }, troubles.join(", "))),
    html("div", {}, info.clientAddress, html("div", { class: "muted" }, labels.join(", "))),
    info.version,
    ...figures.map((figure) => (responds ? figure : "–")),
  ];
}

/** @type {(a: Store, b: Store) => string} */
function linkState(a, b) {
  if (a.misses.includes(b.info.id) || b.misses.includes(a.info.id)) return "down";
  if (a.unstable.includes(b.info.id) || b.unstable.includes(a.info.id)) return "unstable";
  return a.responds || b.responds ? "up" : "unknown";
}

/** @type {(a: Store, b: Store) => string} */
function roundTrip(a, b) {
  const microseconds = a.roundTripUs[b.info.id] ?? b.roundTripUs[a.info.id];
  return microseconds ? duration(microseconds / 1e6) : "–";
}

/** @type {(stores: Store[]) => void} */
function showLinks(stores) {
  const links = stores.flatMap((a, i) => stores.slice(i + 1).map((b) => ({ a, b, state: linkState(a, b) })));
  const rows = links
    .sort((x, y) => Number(x.state === "up") - Number(y.state === "up"))
    .slice(0, LINKS_SHOWN_MAX)
    .map(({ a, b, state }) => [storeName(a.info.id), storeName(b.info.id), status(state), roundTrip(a, b)]);
  const more = links.length > rows.length ? note(`${links.length - rows.length} more; faults come first.`) : "";
  show("links", table("Links", ["Between", "And", "State", "Round trip:number"], rows), more);
}

/** @type {(cluster: Cluster) => void} */
export function showOverview({ stores, regions }) {
  showChart("rate", points, { reads: "color-0", writes: "color-3" }, number);
  showChart("latency", points, { median: "color-0", p99: "color-3" }, duration);
  showChart("errors", points, { failed: "bad", rerouted: "color-0" }, number);
  const absent = stores.filter(({ info }) => hasGap(info.id)).map(({ info }) => `store ${info.id}`);
  if (absent.length > 0) byId("rate").append(note(`The totals lack a part of the history of ${absent.join(", ")}.`));
  for (const [id, format] of Object.entries({ cpu: number, memory: bytes, free: bytes, p99: duration })) {
    const colors = stores.map(({ info }) => [`${id} store ${info.id}`, colorOf(info.id)]);
    showChart(id, points, Object.fromEntries(colors), format);
  }
  const figures = ["Leaders:number", "Replicas:number", "Data:number", "Free:number"];
  show(
    "stores",
    table("Stores", ["Store", "State", "Address:prose", "Version", ...figures], stores.map(storeRow)),
    note("Leaders and replicas include region 1. It holds users and settings, and none of your keys."),
  );
  showLinks(stores);
  showKeySpace("key-space", regions);
}
