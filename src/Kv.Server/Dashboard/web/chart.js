import { byId, html, show, svg } from "./dom.js";
import { bytes } from "./format.js";

const [LEFT, TOP, BOTTOM, HEIGHT] = [54, 10, 110, 130];

/** The next round number whose half is round too.
 * @type {(value: number) => number} */
function roundUp(value) {
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 4, 6].find((step) => step * unit >= value) ?? 10);
}

/** Draws a line for each name in `colors`. The legend has the newest values, and leaves `id` out of the names.
 * @param {string} id
 * @param {Record<string, number>[]} points
 * @param {Record<string, string>} colors
 * @param {(value: number) => string} format */
export function showChart(id, points, colors, format) {
  const right = byId(id).clientWidth - 2;
  const end = points.at(-1)?.unixMs ?? 0;
  const seconds = Math.max(1, Math.ceil((end - (points[0]?.unixMs ?? 0)) / 15_000)) * 15;
  const peaks = Object.keys(colors).map((name) => Math.max(0, ...points.map((point) => point[name] || 0)));
  const peak = Math.max(0, ...peaks) || 1;
  const top = format === bytes ? 2 ** Math.ceil(Math.log2(peak)) : roundUp(peak);
  /** @type {(value: number) => number} */
  const y = (value) => BOTTOM - ((BOTTOM - TOP) * value) / top;
  const plot = svg("svg", { height: HEIGHT, "aria-hidden": "true" });
  for (const value of [0, top / 2, top]) {
    plot.append(svg("line", { x1: LEFT, x2: right, y1: y(value), y2: y(value) }));
    plot.append(svg("text", { x: LEFT - 6, y: y(value) + 4, "text-anchor": "end" }, format(value)));
  }
  plot.append(
    svg("text", { x: LEFT, y: HEIGHT - 3 }, seconds < 180 ? `${seconds} s ago` : `${Math.round(seconds / 60)} min ago`),
  );
  plot.append(svg("text", { x: right, y: HEIGHT - 3, "text-anchor": "end" }, "now"));

  const legend = html("p", { class: "legend" });
  for (const [name, color] of Object.entries(colors)) {
    const steps = points.map((point, i) => {
      const at = `${right - ((right - LEFT) * (end - point.unixMs)) / 1000 / seconds} ${y(point[name])}`;
      if (!Number.isFinite(point[name])) return "";
      return Number.isFinite(points[i - 1]?.[name]) ? `L${at}` : `M${at}h0`;
    });
    plot.append(svg("path", { class: color, d: steps.join("") }));
    const newest = points.at(-1)?.[name] ?? Number.NaN;
    const value = html("b", {}, Number.isNaN(newest) ? "–" : format(newest));
    legend.append(html("span", { class: `swatch ${color}` }, `${name.replace(`${id} `, "")} `, value));
  }
  show(id, legend, plot);
}
