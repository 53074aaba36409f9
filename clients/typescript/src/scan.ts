// Reads of many keys, a page at a time.
import type { Connection } from "./connection.js";
import { ensure } from "./errors.js";
import { SILENCE_MS } from "./exchange.js";
import type { CallOptions, Session } from "./session.js";
import { nextLine } from "./stream.js";
import { base64, type Data, Entry, type Keys, Range, toBytes, toEntry, toRange } from "./values.js";
import { bytesIn, type Fields, type Message, type Route, toForm } from "./wire.js";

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

const SCAN: Route = { target: "/v1/scan?" };
const STREAM: Route = { target: "/v1/scan-stream?", isStream: true };
const COUNT: Route = { target: "/v1/count?", hasHeartbeats: true };

// A caller may want only the first rows.
const FIRST_PAGE_ROWS = 1000;
const PAGE_ROWS = 9999;

// The offsets of key, value and end have 4 bytes each, and the revision and the TTL 8.
const RECORD_BYTES = 28;

export function checkedLimit(limit = Number.POSITIVE_INFINITY): number {
  ensure(limit >= 0 && Math.floor(limit) === limit, `a limit is a whole number from 0 on, not ${limit}`);
  return limit;
}

/** After its first page, a long scan is a stream, which the store sends ahead as far as the connection takes it. */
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
  const isOver = (): boolean => session.isClosed || signal?.aborted === true || site?.isLeft === true;
  let [left, site] = [checkedLimit(limit), session.sites.site];
  let stream: Connection | undefined;
  try {
    for (let pageRows = FIRST_PAGE_ROWS; left > 0; pageRows = PAGE_ROWS) {
      // After a failure of the stream, a new request meets that failure if it lasts.
      let page = stream && (await nextLine(stream, isOver));
      if (!page) {
        stream?.close();
        const streams = pageRows === PAGE_ROWS && left > pageRows && !looksAhead && !view;
        const rows = Math.min(left, streams ? Number.MAX_SAFE_INTEGER : pageRows);
        const body = toForm({ ...form, limit: rows, continuation: token });
        const call = session.newCall(streams ? STREAM : SCAN, body, { signal });
        page = await session.run(call);
        [stream, site] = [call.stream, session.sites.site];
      }
      token = page.continuation ?? undefined;
      left = token ? left - page.count : 0;
      if (left === 0) {
        void stream?.finish(SILENCE_MS);
        stream = undefined;
      }
      yield { rows: unpack(page), token };
    }
  } finally {
    stream?.close();
  }
}

/** A long count comes in parts, each with the client's timeout. */
export async function count(session: Session, keys: Keys, { signal }: CallOptions): Promise<number> {
  let { start, end } = toRange(keys);
  for (let total = 0; ; ) {
    const part = await session.call(COUNT, toForm({ start, end, partial: true }), { signal });
    total += part.count;
    if (part.next === undefined) return total;
    start = bytesIn(part, "next");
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
  ensure(Array.isArray(keys), "give an array of keys");
  return keys.map((key) => Buffer.from(toBytes(key)));
}
