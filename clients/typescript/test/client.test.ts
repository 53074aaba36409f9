// What is particular to this language. The conformance suite has the rest.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client, type Job, Range, type Transaction, tuples } from "../src/index.js";

const seeds = `${process.env.KVCTL_SEEDS}`;
const kv = new Client({ seeds, timeoutMs: 120_000, log: () => {} });
after(() => kv.close());

async function until(holds: () => unknown): Promise<void> {
  while (!(await holds())) await setTimeout(20);
}

test("natural mistakes are rejected, and write nothing", async () => {
  const key = randomUUID();
  const unset = undefined as unknown as string;
  const mistakes = [
    () => kv.put(key, unset),
    () => kv.put(key, "\ud800"),
    () => kv.put(key, "", { ttlMs: 0 }),
    () => kv.put(key, "", { ttl: 5 } as object),
    async () => new Client({ seeds, ...{ tsl: {} } }),
    () => kv.watch(key, { curser: "" } as object).next(),
    () => kv.scanPage(key, { tokn: "" } as object),
    () => kv.scan(key, { limt: 1 } as object).next(),
    () => kv.runWorker(key, () => {}, { signal: AbortSignal.abort(), ...{ concurency: 1 } }),
    () => kv.putJson(key, undefined),
    () => kv.compareAndPut(key, unset, ""),
    () => kv.add(key, 1.5),
    () => kv.deleteRange(unset),
    () => kv.deleteRange(Range.between(key, "")),
    () => kv.deleteRange(tuples.rangeOf()),
    () => kv.transact((tx) => [tx.get("other").catch(() => {}), tx.put(key, "")]),
    async () => new Client(unset),
  ];
  for (const mistake of mistakes) await assert.rejects(mistake, { kind: "invalid" }, `${mistake}`);
  assert.equal(await kv.exists(key), false);
});

test("a transaction that throws writes nothing, and cannot be used later", async () => {
  const key = randomUUID();
  let kept: Transaction | undefined;
  const failing = kv.transact((tx) => {
    kept = tx;
    tx.put(key, "");
    throw new RangeError();
  });
  await assert.rejects(failing, RangeError);
  assert.throws(() => kept?.put(key, ""), { kind: "invalid" });
  assert.equal(await kv.exists(key), false);
});

test("binary keys and many rows come back whole", async () => {
  const prefix = Buffer.concat([Buffer.from(randomUUID()), Buffer.of(0xff)]);
  const keys = Array.from({ length: 2500 }, (_, number) => Buffer.of(...prefix, number >> 8, number & 255));
  await kv.transact((tx) => keys.map((key) => tx.put(key, key)));
  await using view = await kv.view(prefix);
  const scanned = [];
  for await (const row of kv.scan(prefix)) scanned.push(row);
  const read = [
    scanned,
    await kv.multiGet(keys),
    await view.multiGet(keys),
    await kv.transact((tx) => tx.multiGet(keys)),
  ];
  for (const rows of read)
    assert.deepEqual(
      rows.map((row) => row?.value),
      keys,
    );
});

test("a signal ends a wait for a lock, and leaves no ticket", async () => {
  const name = randomUUID();
  await using _held = await kv.lock(name, { ttlMs: 600_000 });
  const tickets = async (): Promise<number> => (await kv.scanPage(`${name}#`)).rows.length;
  await assert.rejects(kv.lock(name, { waitMs: 0 }), { kind: "locked" });
  const stop = new AbortController();
  const waiting = kv.lock(name, { fair: true, signal: stop.signal });
  await until(tickets);
  stop.abort();
  await assert.rejects(waiting, { name: "AbortError" });
  await until(async () => (await tickets()) === 0);
});

test("a write that is aborted after it was sent is in doubt", async () => {
  const stop = new AbortController();
  const [host, port] = seeds.split(":");
  const proxy = createServer((caller) => {
    const store = connect(Number(port), host);
    caller.on("data", (data) => (data.includes("/v1/batch") ? stop.abort() : store.write(data)));
    store.pipe(caller.on("close", () => store.destroy()).on("error", () => {}));
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  using client = new Client({ seeds: `127.0.0.1:${(proxy.address() as AddressInfo).port}`, timeoutMs: 120_000 });
  await assert.rejects(client.put("key", "", { signal: stop.signal }), { kind: "in_doubt" });
  await assert.rejects(client.put("key", "", { signal: stop.signal }), { name: "AbortError" });
  proxy.close();
});

test("a leader that loses its lock is cancelled, and leads again", async () => {
  const name = randomUUID();
  const tokens: bigint[] = [];
  const work = async ({ token }: { token: bigint }, signal: AbortSignal): Promise<void> => {
    if (tokens.push(token) > 1) return;
    for await (const owner of kv.observeLeader(name)) if (owner === "me") break;
    await kv.delete(name);
    await setTimeout(600_000, undefined, { signal });
  };
  await kv.lead(name, work, { owner: "me", ttlMs: 3000 });
  assert.ok(tokens.length >= 2 && Number(tokens[0]) < Number(tokens[1]));
});

test("a leader that releases its lock has ended the election", async () => {
  let count = 0;
  await kv.lead(randomUUID(), (lock) => (++count > 1 ? assert.fail("it leads again") : lock.release()));
});

test("a job is retried after a failure and a timeout, and a shutdown costs no attempt", async () => {
  const [queue, attempts] = [randomUUID(), [] as number[]];
  await kv.enqueue(queue, "");
  let stop = new AbortController();
  const handle = async (job: Job): Promise<void> => {
    if (attempts.push(job.attempt) === 1) throw new Error("\ud800");
    if (attempts.length > 2) stop.abort();
    await once(job.signal, "abort");
  };
  await kv.runWorker(queue, handle, {
    retryDelayMs: 1,
    handlerTimeoutMs: 1000,
    shutdownTimeoutMs: 0,
    signal: stop.signal,
  });
  stop = new AbortController();
  const complete = (job: Job): void => {
    attempts.push(job.attempt);
    void job.complete((tx) => tx.add(queue));
    stop.abort();
  };
  await kv.runWorker(queue, complete, { signal: stop.signal });
  assert.deepEqual(attempts, [1, 2, 3, 3]);
  assert.equal(await kv.getText(queue), "1");
});
