import { advice, byId, html, note, regionLink, show, status, storeName, table } from "./dom.js";
import { bytes, count, keyText, number } from "./format.js";
import { showKeySpace } from "./key-space.js";

const PAGE_ROWS = 15;
let page = 0;

/** @type {(hex: string) => Element} */
const key = (hex) => html("code", { class: hex ? "" : "muted" }, keyText(hex));

/** @type {(label: string, regions: Region[], empty?: string) => Element} */
export const regionTable = (label, regions, empty) =>
  table(
    label,
    ["Region", "Leader", "Requests/s:number", "Size:number", "Start key:prose", "End key:prose"],
    regions.map((r) => [
      regionLink(r.id),
      storeName(r.leader),
      number(r.load),
      bytes(r.bytes),
      key(r.start),
      key(r.end),
    ]),
    empty,
  );

/** @type {(step: number) => void} */
export function turnPage(step) {
  page += step;
}

/** @type {(cluster: Cluster, selected: number) => void} */
export function showRegions({ regions }, selected) {
  const lastPage = Math.max(0, Math.ceil(regions.length / PAGE_ROWS) - 1);
  page = Math.max(0, Math.min(page, lastPage));
  showKeySpace("region-bar", regions, selected);
  show("region-list", regionTable("Regions", regions.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS)));
  show("page", `Page ${page + 1} of ${lastPage + 1}, ${count(regions.length, "region")}`);
  byId("pager").hidden = lastPage === 0;

  // A disabled button would drop the focus.
  byId("previous").setAttribute("aria-disabled", String(page === 0));
  byId("next").setAttribute("aria-disabled", String(page === lastPage));
  byId("detail").hidden = selected === 0;
}

/** @type {(id: number, detail: RegionDetail | null) => void} */
export function showDetail(id, detail) {
  const title = html("h2", {}, `Region ${id}`);
  if (!detail) return show("detail", title, note("No reachable store has this region. It may have been merged."));
  const { region, peers, explanations } = detail;
  const rows = peers.map((r) => [storeName(r.store), r.role, status(r.state), r.lastIndex ?? "–", r.applied ?? "–"]);
  show(
    "detail",
    title,
    html("p", {}, "From ", key(region.start), " to ", key(region.end), `, ${bytes(region.bytes)}`),
    explanations ? advice(explanations) : note("Placement does not respond, so it cannot explain this region."),
    table("Replicas", ["Replica", "Role", "State", "Last index:number", "Applied:number"], rows),
  );
}
