// Builds the page from nodes. Strings only ever become text nodes, so keys and labels cannot be markup.

/** @type {(element: Element, attributes: Record<string, string | number>, children: Content[]) => Element} */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children.map((child) => (child instanceof Node ? child : String(child))));
  return element;
}

/** @type {(tag: string, attributes: Record<string, string | number>, ...children: Content[]) => Element} */
export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

/** @type {typeof html} */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @type {(id: string) => HTMLElement} */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Changes only what differs, so that focus, selection and scroll positions survive an update.
 * @type {(parent: Node, wanted: Node[]) => void} */
function patch(parent, wanted) {
  const present = [...parent.childNodes];
  for (const extra of present.slice(wanted.length)) extra.remove();
  for (const [i, node] of wanted.entries()) {
    if (!present[i]) parent.appendChild(node);
    else if (present[i].cloneNode().isEqualNode(node.cloneNode())) patch(present[i], [...node.childNodes]);
    else present[i].replaceWith(node);
  }
}

/** @type {(id: string, ...children: Content[]) => void} */
export const show = (id, ...children) => patch(byId(id), [...html("div", {}, ...children).childNodes]);

/** @type {(text: string) => Element} */
export const note = (text) => html("p", { class: "muted" }, text);

/** A column is its title, or "title:class".
 * @type {(label: string, columns: string[], rows: Content[][], empty?: string) => Element} */
export function table(label, columns, rows, empty = "None.") {
  if (rows.length === 0) return note(empty);
  const heads = columns.map((column) => column.split(":"));
  /** @type {(tag: string, cells: Content[]) => Element} */
  const row = (tag, cells) => html("tr", {}, ...cells.map((cell, i) => html(tag, { class: heads[i][1] ?? "" }, cell)));
  const titles = heads.map(([title]) => title);
  const body = html("tbody", {}, ...rows.map((cells) => row("td", cells)));
  const whole = html("table", {}, html("thead", {}, row("th", titles)), body);
  return html("div", { class: "scroll", tabindex: 0, role: "group", "aria-label": label }, whole);
}

/** @type {(state: string) => string} */
export function toneOf(state) {
  if (["healthy", "up"].includes(state)) return "good";
  if (["unavailable", "unreachable", "down", "corrupt", "error", "fatal"].includes(state)) return "bad";
  return ["info", "unknown"].includes(state) ? "" : "warn";
}

/** @type {(state: string) => Element} */
export const status = (state) => html("span", { class: `status ${toneOf(state)}` }, state);

/** @type {(store: number) => string} */
export const colorOf = (store) => (store === 0 ? "bad" : `color-${(store - 1) % 7}`);

/** @type {(store: number) => Element} */
export const storeName = (store) =>
  html("span", { class: `swatch ${colorOf(store)}` }, store === 0 ? "no leader" : `store ${store}`);

/** @type {(id: number) => Content} */
export const regionLink = (id) => (id === 0 ? "–" : html("a", { href: `#regions/${id}` }, `region ${id}`));

/** @type {(items: { text: string, next: string }[]) => Element} */
export const advice = (items) =>
  html("ul", {}, ...items.map(({ text, next }) => html("li", {}, text, html("div", { class: "muted" }, next))));
