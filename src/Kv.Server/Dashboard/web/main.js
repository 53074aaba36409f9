// Polls the store, and shows the view that the address names.
import { showActivity, showSizes } from "./activity.js";
import { advice, byId, html, note, show, toneOf } from "./dom.js";
import { count, keyHex, time } from "./format.js";
import { showOverview } from "./overview.js";
import { showDetail, showRegions, turnPage } from "./regions.js";
import { lacksHistory, record, restore } from "./traffic.js";

const POLL_MS = 1000;
const SIZES_MS = 30_000;
const LATE_MS = 5000;
const TIMEOUT_MS = 15_000;

/** @type {Record<string, (cluster: Cluster, region: number) => void>} */
const views = { overview: showOverview, regions: showRegions, activity: showActivity };
const paused = /** @type {HTMLInputElement} */ (byId("paused"));
const keyInput = /** @type {HTMLInputElement} */ (byId("key"));

/** @type {Cluster | undefined} */
let cluster;
let sizesDue = 0;

/** @type {() => { view: string, region: number }} */
function route() {
  const [view, region] = location.hash.slice(1).split("/");
  return { view: Object.hasOwn(views, view) ? view : "overview", region: Number(region) || 0 };
}

/** @type {(state: string, summary: string, findings: Content) => void} */
function showVerdict(state, summary, findings) {
  document.title = `KvStore: ${state}`;
  document.body.classList.toggle("stale", ["disconnected", "denied", "waiting"].includes(state));
  byId("verdict").className = toneOf(state);
  show("state", state);
  show("summary", summary);
  show("findings", findings);
}

/** @type {(state: string, cause: string) => void} */
function showStale(state, cause) {
  showVerdict(state, cluster ? `The figures below are from ${time(cluster.unixMs)}.` : "", html("p", {}, cause));
}

/** Returns undefined, and says so on the page, if the store does not respond.
 * @type {<T>(path: string) => Promise<T | undefined>} */
async function load(path) {
  try {
    const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if ([401, 403].includes(response.status)) {
      showStale("denied", await response.text());
      return undefined;
    }
    if (!response.ok) throw new Error(`status ${response.status}`);
    return await response.json();
  } catch (error) {
    showStale("disconnected", `This store does not respond (${error}). Every other store has this dashboard too.`);
  }
}

/** @type {() => void} */
function render() {
  const { view, region } = route();
  for (const part of document.querySelectorAll("[data-view]")) {
    part.toggleAttribute("hidden", part.getAttribute("data-view") !== view);
  }
  for (const link of document.querySelectorAll("nav a")) {
    link.setAttribute("aria-current", link.getAttribute("href") === `#${view}` ? "page" : "false");
  }
  if (cluster) views[view](cluster, region);
}

/** @type {() => Promise<void>} */
async function refreshDetail() {
  const { region } = route();
  /** @type {RegionDetail | null | undefined} */
  const detail = region ? await load(`region.json?id=${region}`) : undefined;
  if (detail !== undefined && region === route().region) showDetail(region, detail);
}

/** @type {() => Promise<void>} */
async function refresh() {
  const late = setTimeout(showStale, LATE_MS, "waiting", "This store is slow to respond.");
  /** @type {Cluster | undefined} */
  const next = await load("cluster.json");
  clearTimeout(late);
  if (!next || paused.checked) return;
  cluster = next;
  const { id, state, stores, regions, findings, unixMs, lastBackupUnixMs, standbyUnixMs } = next;
  const facts = [count(stores.length, "store"), count(regions.length, "user region"), `cluster ${id}`, time(unixMs)];
  if (standbyUnixMs !== null) {
    const lag = Math.max(0, Math.round((unixMs - standbyUnixMs) / 1000));
    facts.push(standbyUnixMs ? `standby, ${lag} s behind its primary` : "standby, first copy not finished");
  } else if (lastBackupUnixMs !== null) {
    facts.push(lastBackupUnixMs ? `last verified backup ${time(lastBackupUnixMs)}` : "no verified backup");
  }
  const safe = html("p", {}, "Every region survives the loss of any one store.");
  showVerdict(state, id ? facts.join(" · ") : "", findings.length > 0 ? advice(findings) : safe);
  if (lacksHistory(next)) restore(next, (await load("history.json")) ?? []);
  record(next);
  render();
  void refreshDetail();
  void refreshSizes();
}

/** The stores read from their disks for this, so only a visible table asks.
 * @type {() => Promise<void>} */
async function refreshSizes() {
  if (route().view !== "activity" || performance.now() < sizesDue) return;
  sizesDue = performance.now() + SIZES_MS;
  /** @type {Sizes | undefined} */
  const sizes = await load("sizes.json");
  if (sizes) showSizes(sizes);
}

byId("search").addEventListener("submit", async (event) => {
  event.preventDefault();
  const hex = keyHex(keyInput.value);
  /** @type {RegionDetail | null | undefined} */
  const found = hex === null ? null : await load(`region.json?key=${hex}`);
  if (found) location.hash = `regions/${found.region.id}`;
  else keyInput.setCustomValidity(hex === null ? "Invalid hexadecimal or base64." : "No reachable store has this key.");
  keyInput.reportValidity();
});
keyInput.addEventListener("keydown", () => keyInput.setCustomValidity(""));
keyInput.addEventListener("input", () => keyInput.setCustomValidity(""));
for (const [id, step] of Object.entries({ previous: -1, next: 1 })) {
  byId(id).addEventListener("click", () => {
    turnPage(step);
    render();
  });
}
addEventListener("click", ({ target }) => {
  const column = target instanceof Element && target.closest("[data-region]");
  if (column) location.hash = `regions/${column.getAttribute("data-region")}`;
});
addEventListener("resize", render);
addEventListener("hashchange", () => {
  show("detail", note("Loading…"));
  render();
  byId("detail").focus();
  void refreshDetail();
});

render();
for (;;) {
  if (!paused.checked && !document.hidden) await refresh();
  await new Promise((resolve) => setTimeout(resolve, POLL_MS));
}
