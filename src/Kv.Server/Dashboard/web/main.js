// Polls the store, and shows the view that the address names.
import { showActivity, showSizes } from "./activity.js";
import { byId, note, show } from "./dom.js";
import { keyHex } from "./format.js";
import { showOverview } from "./overview.js";
import { showDetail, showRegions, turnPage } from "./regions.js";
import { lacksHistory, record, restore } from "./traffic.js";
import { showOwnFailure, showStale, showVerdict } from "./verdict.js";

const POLL_MS = 1000;
const LATE_MS = 5000;
const TIMEOUT_MS = 15_000;

/** @type {Record<string, (cluster: Cluster, region: number) => void>} */
const views = { overview: showOverview, regions: showRegions, activity: showActivity };
const paused = /** @type {HTMLInputElement} */ (byId("paused"));
const keyInput = /** @type {HTMLInputElement} */ (byId("key"));

/** @type {Cluster | undefined} */
let cluster;
let isMeasuring = false;

/** @type {() => { view: string, region: number }} */
function route() {
  const [view, region] = location.hash.slice(1).split("/");
  return { view: Object.hasOwn(views, view) ? view : "overview", region: Number(region) || 0 };
}

/** Takes all figures off the screen, since their viewer has lost the right to them.
 * @type {(cause: string) => void} */
function showDenial(cause) {
  cluster = undefined;
  for (const part of document.querySelectorAll("[data-view] div[id], #detail, #page")) part.replaceChildren();
  showStale("denied", cluster, cause, "Reload the page to sign in. The password is your token.");
}

/** @type {() => void} */
function showDisconnected() {
  for (const store of cluster?.stores ?? []) {
    if (store.info.id === cluster?.servedBy) Object.assign(store, { state: "unreachable", responds: false });
    else store.state = "unknown";
  }
  showOwnFailure("disconnected", cluster, "does not respond");
  render();
}

/** A relative address would inherit a token in the page's own, which fetch rejects. With the header, a denial opens no
 * dialog.
 * @type {(path: string, signal?: AbortSignal) => Promise<Response>} */
const ask = (path, signal) =>
  fetch(new URL(path, location.origin + location.pathname), { signal, headers: { "Kv-Dashboard": "true" } });

/** Returns undefined, and says so on the page, if the store does not respond or denies the request.
 * @type {<T>(path: string) => Promise<T | undefined>} */
async function load(path) {
  try {
    const response = await ask(path, AbortSignal.timeout(TIMEOUT_MS));
    if (response.ok) return await response.json();
    if ([401, 403].includes(response.status)) showDenial(await response.text());
    else showOwnFailure("disconnected", cluster, `responds with status ${response.status}`);
  } catch {
    showDisconnected();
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
  if (cluster && detail !== undefined && region === route().region) showDetail(region, detail);
}

/** @type {() => Promise<void>} */
async function refresh() {
  const late = setTimeout(() => showOwnFailure("waiting", cluster, "is slow to respond"), LATE_MS);
  /** @type {Cluster | undefined} */
  const next = await load("cluster.json");
  clearTimeout(late);
  if (!next || paused.checked) return;
  cluster = next;
  showVerdict(next);
  if (lacksHistory(next)) restore(next, (await load("history.json")) ?? []);
  record(next);
  render();
  void refreshDetail();
  void refreshSizes();
}

/** The stores read from their disks for this, so only a visible table asks. They repeat a recent measurement.
 * @type {() => Promise<void>} */
async function refreshSizes() {
  if (route().view !== "activity" || isMeasuring) return;
  isMeasuring = true;
  const response = await ask("sizes.json").catch(() => undefined);
  /** @type {Sizes | undefined} */
  const sizes = response?.ok ? await response.json().catch(() => undefined) : undefined;
  isMeasuring = false;
  if (sizes && cluster) showSizes(sizes);
}

/** @type {(hex: string | null, found: null | undefined) => string} */
function whyNotFound(hex, found) {
  if (hex === null) return "Invalid hexadecimal or base64.";
  return found === null ? "The stores of this key's region do not respond." : "This page's store cannot be asked now.";
}

byId("search").addEventListener("submit", async (event) => {
  event.preventDefault();
  const hex = keyHex(keyInput.value);
  /** @type {RegionDetail | null | undefined} */
  const found = hex === null ? null : await load(`region.json?key=${hex}`);
  if (found) location.hash = `regions/${found.region.id}`;
  else keyInput.setCustomValidity(whyNotFound(hex, found));
  keyInput.reportValidity();
});
paused.addEventListener("change", () => {
  if (paused.checked) showStale("paused", cluster, "The page does not ask the cluster until you resume the updates.");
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
