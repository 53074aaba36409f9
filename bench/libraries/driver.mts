// The driver of bench/turns/table.py for TypeScript. bench/turns/README.md has its lines.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";

export type Row = [key: Buffer, value: Buffer];

/** A read returns the bytes of its values, and a scan one more for each row. */
export interface Calls {
  get(key: Buffer): Promise<number | undefined>;
  put(key: Buffer, value: Buffer): Promise<unknown>;
  compareAndPut(key: Buffer, value: Buffer): Promise<boolean>;
  delete(key: Buffer): Promise<unknown>;
  add(key: Buffer): Promise<unknown>;
  multiGet(keys: Buffer[]): Promise<number>;
  multiPut(rows: Row[]): Promise<unknown>;
  batch(rows: Row[]): Promise<unknown>;
  transaction(rows: Row[]): Promise<unknown>;
  /** etcd gets a request for each page between the bounds. */
  scan(bounds: Buffer[], reverse: boolean, keysOnly: boolean): Promise<number>;
  count(start: Buffer, end: Buffer): Promise<number>;
  deleteRange(start: Buffer, end: Buffer): Promise<unknown>;
  lock(name: string): Promise<unknown>;
  /** Returns once the watch is established. */
  watch(key: Buffer, onChange: () => void): Promise<unknown>;
}

interface Work {
  operation: string;
  /** The last is only the end bound of the others. */
  keys: Buffer[];
  valueBytes: number;
  count: number;
}

const ETCD_PAGE_ROWS = 10_000;

export const [addresses, directory] = process.argv.slice(3);
const values = readFileSync(`${directory}/values`);
const sets = new Map<string, Buffer[]>();
const watched = new Set<number>();
let onAllChanged = (): void => {};

function keysOf(set: string): Buffer[] {
  const read = (): string[] => readFileSync(`${directory}/${set}`, "utf8").trim().split("\n");
  const keys = sets.get(set) ?? read().map((key) => Buffer.from(key));
  sets.set(set, keys);
  return keys;
}

function rowAt({ keys, valueBytes }: Work, place: number): Row {
  const start = (place * 8191) % (values.length - valueBytes);
  return [keys[place], values.subarray(start, start + valueBytes)];
}

function spread(work: Work, first: number): Row[] {
  const rowCount = work.keys.length - 1;
  const stride = Math.floor(rowCount / work.count);
  return Array.from({ length: work.count }, (_, number) => rowAt(work, (first + number * stride) % rowCount));
}

/** Puts the key, and waits until all its watchers have the change. */
async function notify(calls: Calls, key: Buffer, watchers: number): Promise<void> {
  let changes = 0;
  for (let left = watched.has(watchers) ? 0 : watchers; left > 0; left--) {
    await calls.watch(key, () => ++changes % watchers === 0 && onAllChanged());
  }
  watched.add(watchers);
  const seen = new Promise<void>((resolve) => {
    onAllChanged = resolve;
  });
  await calls.put(key, Buffer.from("changed"));
  await seen;
}

async function step(calls: Calls, work: Work): Promise<unknown> {
  const { operation, keys, valueBytes, count } = work;
  const first = operation === "watch" ? 0 : Math.floor(Math.random() * (keys.length - count));
  const [key, value] = rowAt(work, first);
  switch (operation) {
    case "get":
      return assert.equal(await calls.get(key), valueBytes);
    case "put":
      return calls.put(key, value);
    case "compare_and_put":
      return assert(await calls.compareAndPut(key, value));
    case "delete":
    case "add":
      return calls[operation](key);
    case "lock":
      return calls.lock(`${key}/lock`);
    case "watch":
      return notify(calls, Buffer.from(`${key}/${count}`), count);
    case "count":
      return assert.equal(await calls.count(key, keys[first + count]), count);
    case "delete_range":
      return calls.deleteRange(key, keys[first + count]);
    case "multi_get":
      return assert.equal(await calls.multiGet(spread(work, first).map((row) => row[0])), count * valueBytes);
    case "multi_put":
      return calls.multiPut(spread(work, first));
    case "batch":
    case "transaction":
      return calls[operation](spread(work, first));
    default: {
      const length = Math.ceil(count / ETCD_PAGE_ROWS);
      const bounds = [...Array.from({ length }, (_, page) => keys[first + page * ETCD_PAGE_ROWS]), keys[first + count]];
      const read = await calls.scan(bounds, operation === "reverse", operation === "keys");
      return assert.equal(read, count * (operation === "keys" ? 1 : 1 + valueBytes));
    }
  }
}

export async function drive(calls: Calls): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [operation, set, ...numbers] = line.split(" ");
    const [valueBytes, count, callers, seconds] = numbers.map(Number);
    const work = { operation, keys: keysOf(set), valueBytes, count };
    const began = performance.now();
    let total = 0;
    const call = async (): Promise<void> => {
      do {
        await step(calls, work);
        total++;
      } while (performance.now() - began < seconds * 1000);
    };
    await Promise.all(Array.from({ length: callers }, call));
    console.log(total, (performance.now() - began) / 1000);
  }
}
