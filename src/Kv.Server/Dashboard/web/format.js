// Numbers and keys as text. Keys use kvctl's notation.

const rounded = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @type {(value: number) => string} */
export const number = (value) => rounded.format(value);

/** @type {(value: number, noun: string) => string} */
export const count = (value, noun) => `${value.toLocaleString("en")} ${noun}${value === 1 ? "" : "s"}`;

/** @type {(seconds: number) => string} */
export const duration = (seconds) => (seconds < 1 ? `${number(seconds * 1000)} ms` : `${number(seconds)} s`);

/** @type {(unixMs: number) => string} */
export function time(unixMs) {
  const date = new Date(unixMs);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

/** @type {(value: number) => string} */
export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${number(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @type {(hex: string) => string} */
export function keyText(hex) {
  if (hex === "") return "(open)";
  try {
    const text = strictUtf8.decode(Uint8Array.from(hex.match(/\w\w/g) ?? [], (pair) => Number.parseInt(pair, 16)));
    if (/\p{C}|^\s|\s$|[^\S ]/u.test(text)) return `0x${hex}`;
    return `${/^(0x|b64:|text:|\(open\)$)/.test(text) ? "text:" : ""}${text}${hex.endsWith("…") ? "…" : ""}`;
  } catch {
    return `0x${hex}`;
  }
}

/** Returns null for malformed hexadecimal or base64.
 * @type {(text: string) => string | null} */
export function keyHex(text) {
  if (text.startsWith("0x")) return /^0x([0-9a-f]{2})+$/i.test(text) ? text.slice(2) : null;
  try {
    const key = text.startsWith("b64:")
      ? Uint8Array.from(atob(text.slice(4)), (char) => char.charCodeAt(0))
      : new TextEncoder().encode(text.replace(/^text:/, ""));
    return Array.from(key, (byte) => byte.toString(16).padStart(2, "0")).join("");
  } catch {
    return null;
  }
}
