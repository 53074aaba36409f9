// Reads of many keys, a page at a time.
import { ensure } from "./errors.js";
import type { CallOptions, Session } from "./session.js";
import { base64, type Data, Entry, type Keys, Range, toBytes, toEntry, toRange } from "./values.js";
import { type Fields, type Message, toForm } from "./wire.js";

export interface ScanOptions extends CallOptions {
  limit?: number;
  reverse?: boolean;
  keysOnly?: boolean;
  /** Lists one level below a prefix. Each deeper level is one row, whose revision is 0. */
  delimiter?: Data;
}

export const SCAN_OPTIONS = ["limit", "reverse", "keysOnly", "delimiter", "signal"];

/** `token` continues the scan in any process and client. The last page has none. */
export interface Page {
  rows: Entry[];
  token?: string;
}

// A caller may want only the first rows.
const FIRST_PAGE_ROWS = 1000;
const PAGE_ROWS = 9999;

// The offsets of key, value and end have 4 bytes each, and the revision and the TTL 8.
const RECORD_BYTES = 28;

export function checkedLimit(limit = Number.POSITIVE_INFINITY): number {
  ensure(limit >= 0 && Math.floor(limit) === limit, `a limit is a whole number from 0 on, not ${limit}`);
  return limit;
}

export async function* scan(
  session: Session,
  keys: Keys,
  { limit, reverse, keysOnly, delimiter, signal }: ScanOptions,
  { token, looksAhead, view }: { token?: string; looksAhead?: boolean; view?: string } = {},
): AsyncGenerator<Page> {
  const { start, end } = toRange(keys);
  ensure(delimiter === undefined || !(keys instanceof Range), "a scan with a delimiter takes a prefix, and no range");
  const bounds = delimiter === undefined ? { start, end } : { prefix: start, delimiter: toBytes(delimiter) };
  const form = { ...bounds, reverse, keys_only: keysOnly, look_ahead: looksAhead, view, packed: true };
  let left = checkedLimit(limit);
  for (let pageRows = FIRST_PAGE_ROWS; left > 0; pageRows = PAGE_ROWS) {
    const body = toForm({ ...form, limit: Math.min(left, pageRows), continuation: token });
    const page = await session.call({ target: "/v1/scan?" }, body, { signal });
    token = page.continuation ?? undefined;
    left = token ? left - page.count : 0;
    yield { rows: unpack(page), token };
  }
}

function unpack({ count, bytes }: Message): Entry[] {
  const records = new DataView(bytes.buffer, bytes.byteOffset, count * RECORD_BYTES);
  const rows: Entry[] = [];
  for (let at = 0; at < records.byteLength; at += RECORD_BYTES) {
    const key = bytes.subarray(records.getUint32(at, true), records.getUint32(at + 4, true));
    const value = bytes.subarray(records.getUint32(at + 4, true), records.getUint32(at + 8, true));
    const ttlMs = Number(records.getBigUint64(at + 20, true));
    rows.push(new Entry(key, value, records.getBigUint64(at + 12, true), ttlMs || undefined));
  }
  return rows;
}

export function multiGet(
  session: Session,
  keys: readonly Data[],
  more: Fields | undefined,
  { signal }: CallOptions,
): Promise<(Entry | undefined)[]> {
  const route = { target: "/v1/multi-get?" };
  return readKeys(toKeys(keys), (fields) => session.call(route, { ...fields, ...more }, { signal }));
}

/** A response may have the rows of only the first keys of its request. */
export async function readKeys(
  keys: Buffer[],
  read: (fields: Fields, page: Buffer[]) => Promise<Message>,
): Promise<(Entry | undefined)[]> {
  const found: (Entry | undefined)[] = [];
  while (found.length < keys.length) {
    const page = keys.slice(found.length, found.length + 1000);
    const byteCount = page.reduce((sum, key) => sum + key.length, 0);
    if (byteCount > 1 << 20) page.splice(100);
    const { rows } = await read({ keys: page.map(base64), key_encoding: "base64" }, page);
    for (const row of rows) found.push(row ? toEntry(row, keys[found.length]) : undefined);
  }
  return found;
}

export function toKeys(keys: readonly Data[]): Buffer[] {
  ensure(Array.isArray(keys), "a multi-get takes an array of keys");
  return keys.map((key) => Buffer.from(toBytes(key)));
}
