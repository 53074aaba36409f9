import { ensure } from "./errors.js";
import type { CallOptions, Session } from "./session.js";
import { type Data, Entry, type Keys, Range, toBytes, toRange } from "./values.js";
import { toForm } from "./wire.js";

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

export function checkedLimit(limit = Number.POSITIVE_INFINITY): number {
  ensure(limit >= 0 && Math.floor(limit) === limit, `a limit is a whole number from 0 on, not ${limit}`);
  return limit;
}

export async function* scan(
  session: Session,
  keys: Keys,
  { limit, reverse, keysOnly, delimiter, signal }: ScanOptions,
  { token, looksAhead }: { token?: string; looksAhead?: boolean } = {},
): AsyncGenerator<Page> {
  const { start, end } = toRange(keys);
  ensure(delimiter === undefined || !(keys instanceof Range), "a scan with a delimiter takes a prefix, and no range");
  const bounds = delimiter === undefined ? { start, end } : { prefix: start, delimiter: toBytes(delimiter) };
  const form = { ...bounds, reverse, keys_only: keysOnly, look_ahead: looksAhead, packed: true };
  for (let [left, pageRows] = [checkedLimit(limit), FIRST_PAGE_ROWS]; left > 0; pageRows = PAGE_ROWS) {
    const body = toForm({ ...form, limit: Math.min(left, pageRows), continuation: token });
    const { packed, continuation } = await session.call({ target: "/v1/scan?" }, body, { signal });
    const bytes = Buffer.from(packed.bytes, "base64");
    const part = (index: number): Buffer => bytes.subarray(packed.ends[index - 1], packed.ends[index]);
    const rows = packed.revisions.map(
      (revision, row) =>
        new Entry(part(2 * row), part(2 * row + 1), BigInt(revision), packed.ttls_ms[row] || undefined),
    );
    token = continuation ?? undefined;
    left = token ? left - rows.length : 0;
    yield { rows, token };
  }
}
