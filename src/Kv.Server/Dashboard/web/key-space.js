import { byId, colorOf, html, show, storeName, svg } from "./dom.js";
import { bytes, count, keyText, number } from "./format.js";

const [LEFT, COLUMN_MIN, HEIGHT, TRACK] = [54, 5, 116, 36];
const [KEY_ROW, KEY_WIDTH, CHAR_WIDTH] = [20, 130, 7];

/** Neighbours share a column where there are too many. Its worst or busiest region stands for it.
 * @type {(regions: Region[], columnsMax: number) => (Region & { ids: number[] })[]} */
function columnsOf(regions, columnsMax) {
  const size = Math.max(1, Math.ceil(regions.length / columnsMax));
  return Array.from({ length: Math.ceil(regions.length / size) }, (_, i) => {
    const group = regions.slice(i * size, (i + 1) * size);
    return {
      ...(group.find((region) => region.leader === 0) ?? group.reduce((a, b) => (b.load > a.load ? b : a))),
      start: group[0].start,
      ids: group.map((region) => region.id),
      bytes: group.reduce((sum, region) => sum + region.bytes, 0),
      load: group.reduce((sum, region) => sum + region.load, 0),
    };
  });
}

/** Cuts a key to the part in which it first differs from the key before it.
 * @type {(key: string, before: string, length: number) => string} */
function shorten(key, before, length) {
  const [chars, others] = [[...key], [...before]];
  const differsAt = chars.findIndex((char, i) => char !== others[i]);
  const end = Math.min(chars.length, Math.max(length, differsAt + 4));
  const start = Math.max(0, end - length);
  return `${start > 0 ? "…" : ""}${chars.slice(start, end).join("")}${end < chars.length ? "…" : ""}`;
}

/** The start keys of as many columns as have room.
 * @type {(columns: Region[], space: number) => Element[]} */
function keyLabels(columns, space) {
  const width = space / columns.length;
  const step = Math.ceil(KEY_WIDTH / width);
  const labels = [svg("text", { y: HEIGHT + 14 }, "from key")];
  for (let i = 0; i < columns.length; i += step) {
    const length = Math.floor((step * width) / CHAR_WIDTH) - 3;
    const key = shorten(keyText(columns[i].start), keyText(columns[i - step]?.start ?? ""), length);
    const text = svg("text", { x: 4, y: 14 }, key);
    const box = { x: LEFT + i * width, y: HEIGHT, width: step * width - 8, height: KEY_ROW, class: "key" };
    labels.push(svg("svg", box, svg("line", { x1: 0.5, x2: 0.5, y2: KEY_ROW }), text));
  }
  return labels;
}

/** Draws the regions in key order: their leader as a colour, their size and load as heights.
 * @type {(id: string, regions: Region[], selected?: number) => void} */
export function showKeySpace(id, regions, selected = 0) {
  const space = Math.max(COLUMN_MIN, byId(id).clientWidth - LEFT);
  const columns = columnsOf(regions, space / COLUMN_MIN);
  const largest = Math.max(1, ...columns.map((column) => column.bytes));
  const busiest = Math.max(1, ...columns.map((column) => column.load));
  const bar = svg("svg", {
    height: HEIGHT + KEY_ROW,
    role: "img",
    "aria-label": "Leader, size and load of each region",
  });
  for (const [name, y] of Object.entries({ leader: 18, size: 68, load: 112 })) bar.append(svg("text", { y }, name));
  for (const [i, column] of columns.entries()) {
    const [x, width] = [LEFT + (i * space) / columns.length, space / columns.length - 1];
    /** @type {(bottom: number, height: number, style?: string) => Element} */
    const block = (bottom, height, style = colorOf(column.leader)) =>
      svg("rect", { x, width, y: bottom - height, height, class: style });
    const name = column.ids.length === 1 ? `region ${column.id}` : count(column.ids.length, "region");
    // The key is isolated, so that right-to-left text does not reorder the line.
    const start = `\u2068${keyText(column.start)}\u2069`;
    const title = `${name} from ${start}: ${bytes(column.bytes)}, ${number(column.load)} requests/s`;
    const group = svg("g", { "data-region": column.id }, svg("title", {}, title), block(26, 24));
    group.append(block(70, 1 + (TRACK * column.bytes) / largest), block(114, 1 + (TRACK * column.load) / busiest));
    group.append(block(HEIGHT - 1, HEIGHT - 2, column.ids.includes(selected) ? "selected" : ""));
    bar.append(group);
  }
  bar.append(...keyLabels(columns, space));
  const leaders = [...new Set(regions.map((region) => region.leader))].sort((a, b) => a - b);
  const scale = html("span", { class: "muted" }, `${count(columns[0]?.ids.length ?? 1, "region")} per column`);
  show(id, html("p", { class: "legend" }, ...leaders.map(storeName), scale), bar);
}
