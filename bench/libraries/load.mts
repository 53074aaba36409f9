// load.mts SEEDS KEYS VALUE_BYTES: the loads of the TypeScript library. It obeys the lines of DrivenLoad.cs.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createInterface } from "node:readline";
import { Client, Range } from "kvstore";

const BUCKETS_PER_DOUBLING = 32;
const SCAN_ROWS = 100;

const [keyCount, valueBytes] = process.argv.slice(3).map(Number);
const kv = new Client({ seeds: process.argv[2], timeoutMs: 60_000 });
const filler = randomBytes(valueBytes - 16);
const keys = Array.from({ length: keyCount }, (_, number) =>
  Buffer.from(((BigInt(number) << 128n) / BigInt(keyCount)).toString(16).padStart(32, "0"), "hex"),
);
const latencies = new Array<number>(32 * BUCKETS_PER_DOUBLING).fill(0);
let callers: Promise<void>[] = [];
let stops = false;

const valueFor = (key: Buffer): Buffer => Buffer.concat([key, filler]);

const putAll = (some: Buffer[]): Promise<void> =>
  kv.transact((tx) => {
    for (const key of some) tx.put(key, valueFor(key));
  });

async function step(kind: string, number: number): Promise<void> {
  const key = keys[number];
  if (kind === "put") await kv.put(key, valueFor(key));
  else if (kind === "get") assert((await kv.get(key))?.value.equals(valueFor(key)));
  else if (kind === "apart") await putAll([key, keys[(number + (keyCount >> 1)) % keyCount]]);
  else {
    for await (const row of kv.scan(Range.startingAt(key), { limit: SCAN_ROWS })) {
      assert(row.value.equals(valueFor(keys[number++])));
    }
  }
}

async function call(kind: string): Promise<void> {
  while (!stops) {
    const began = performance.now();
    await step(kind, Math.floor(Math.random() * (keyCount - SCAN_ROWS)));
    latencies[Math.floor(BUCKETS_PER_DOUBLING * Math.log2((performance.now() - began) * 1000))]++;
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, count = "0"] = line.split(" ");
  if (command !== "take") {
    stops = true;
    await Promise.all(callers);
    stops = false;
    for (let first = 0; command === "fill" && first < keyCount; first += 50)
      await putAll(keys.slice(first, first + 50));
    callers = Array.from({ length: Number(count) }, () => call(command));
  }
  console.log(JSON.stringify(command === "take" ? latencies : []));
  if (command === "take") latencies.fill(0);
}
