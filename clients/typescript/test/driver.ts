// This client's driver for the conformance suite. tests/README.md describes its lines.
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Client, type Entry, KvError, type Lock, type Transaction, tuples } from "../src/index.js";

const { KVCTL_CA: caFile, KVCTL_CERT: certFile, KVCTL_KEY: keyFile, KVCTL_TOKEN_FILE: tokenFile } = process.env;
const tls = caFile ? { caFile, certFile, keyFile } : undefined;
const kv = new Client({ seeds: `${process.argv[2]}`, tls, tokenFile });
const locks = new Map<string, Lock>();

function textOf(result: unknown): string {
  if (Array.isArray(result)) return result.map(textOf).join(" ");
  if (typeof result === "boolean") return result ? "True" : "False";
  return `${result ?? "none"}`;
}

function write(...words: unknown[]): void {
  process.stdout.write(`${JSON.stringify(words.map(textOf))}\n`);
}

async function keysOf(rows: AsyncIterable<Entry>): Promise<Buffer[]> {
  const keys = [];
  for await (const row of rows) keys.push(row.key);
  return keys;
}

function toValue(word: string): tuples.Value {
  const [kind, text = ""] = word.split(":");
  const bytes = Buffer.from(text, "hex");
  if (kind === "bytes" || kind === "text") return kind === "text" ? bytes.toString() : bytes;
  if (kind === "double") return new tuples.Double(bytes.readDoubleBE());
  if (kind === "guid") return new tuples.Uuid(text);
  return kind === "integer" ? BigInt(text) : kind === "bool" ? text === "True" : null;
}

async function step(tx: Transaction, word: string): Promise<unknown[]> {
  const [op, key = "", text = ""] = word.split(":");
  if (op === "get") return [await tx.getText(key)];
  if (op === "first" || op === "last") {
    const rows = await tx.scan(key, { limit: Number(text), reverse: op === "last" });
    return rows.map((row) => `${row.key}:${row.value}`);
  }
  if (op === "put") tx.put(key, text);
  if (op === "add") tx.add(key, Number(text));
  if (op === "append") tx.append(key, text);
  if (op === "delete") tx.delete(key);
  return [];
}

const operations: Record<string, (a: string, b: string, c: string, all: string[]) => unknown> = {
  get: (key) => kv.getText(key),
  multi_get: async (_a, _b, _c, keys) => (await kv.multiGet(keys)).map((row) => row?.value),
  put: (key, value) => kv.put(key, value),
  swap: (key, value) => kv.getAndPut(key, value),
  put_if: (key, expected, value) => kv.compareAndPut(key, expected, value),
  delete_if: (key, expected) => kv.compareAndDelete(key, expected),
  touch: (key, expected, ttl) => kv.touch(key, expected, 1000 * Number(ttl)),
  add: (key) => kv.add(key),
  append: (key, more) => kv.append(key, more),
  sequence: (key, count) => kv.nextSequence(key, Number(count)),
  scan: (prefix) => keysOf(kv.scan(prefix)),
  list: (prefix) => keysOf(kv.scan(prefix, { delimiter: "/" })),
  page: async (prefix, token) => {
    const page = await kv.scanPage(prefix, { limit: 2, token: token || undefined });
    return [page.token, ...page.rows.map((row) => row.key)];
  },
  view: async (prefix) => {
    await using view = await kv.view(prefix);
    await kv.put(`${prefix}later`, "");
    return await keysOf(view.scan());
  },
  delete_range: (prefix) => kv.deleteRange(prefix),
  multi_put: (_a, _b, _c, keys) => kv.multiPut(keys.map((key) => [key, key] as const)),
  multi_delete: (_a, _b, _c, keys) => kv.multiDelete(keys),
  count: (prefix) => kv.count(prefix),
  batch: (_a, _b, _c, keys) =>
    kv.transact((tx) => {
      for (const key of keys) tx.put(key, "");
    }),
  steps: (_a, _b, _c, words) =>
    kv.transact(async (tx) => {
      const seen = [];
      for (const word of words) seen.push(...(await step(tx, word)));
      return seen;
    }),
  increment: (key, copy) =>
    kv.transact(async (tx) => {
      const sum = `${Number((await tx.getText(key)) ?? 0) + 1}`;
      tx.put(key, sum);
      tx.put(copy, sum);
      return sum;
    }),
  book: (room, guest) =>
    kv.transact(async (tx) => {
      const isFree = (await tx.scan(room)).length === 0;
      if (isFree) tx.put(room + guest, "");
      return isFree;
    }),
  lock: async (name, ttl) => {
    const lock = await kv.lock(name, { ttlMs: 1000 * Number(ttl), fair: true });
    locks.set(name, lock);
    return lock.token;
  },
  is_held: (name) => locks.get(name)?.isHeld,
  fenced_put: (name, key) =>
    kv.transact((tx) => {
      tx.require(locks.get(name) as Lock);
      tx.put(key, "");
    }),
  unlock: async (name) => void (await locks.get(name)?.release()),
  watch: async (prefix) => {
    for await (const { changes } of kv.watch(prefix)) {
      for (const change of changes.filter((one) => one.kind === "put")) write("event", change.key, change.value);
    }
  },
  catch_up: async (prefix, cursor) => {
    const keys = [];
    for await (const batch of kv.watch(prefix, { cursor: cursor || undefined })) {
      keys.push(...batch.changes.filter((one) => one.kind === "put").map((one) => one.key));
      if (batch.isCurrent && keys.length > 0) return [batch.cursor, ...keys];
    }
    return undefined;
  },
  pack: (_a, _b, _c, words) => tuples.pack(...tuples.unpack(tuples.pack(...words.map(toValue)))).toString("hex"),
  enqueue: (queue, payload) => kv.enqueue(queue, payload),
  work: (queue, ttl) =>
    kv.runWorker(
      queue,
      async (job) => {
        write("event", job.id, job.attempt);
        await setTimeout(1000 * Number(job.payload), undefined, { signal: job.signal });
        await job.complete((tx) => tx.add(`done/${job.id}`));
      },
      { claimTtlMs: 1000 * Number(ttl) },
    ),
};

async function respond(id: string, op: string, words: string[]): Promise<void> {
  try {
    const [a = "", b = "", c = ""] = words;
    write(id, "ok", await operations[op]?.(a, b, c, words));
  } catch (error) {
    const kind = error instanceof KvError ? error.kind : "crashed";
    const isNamed = ["in_doubt", "invalid", "wrong_value", "lock_lost", "denied", "crashed"].includes(kind);
    write(id, isNamed ? kind : "unavailable", error);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [id, op, ...words] = JSON.parse(line);
  void respond(id, op, words);
}
kv.close();
