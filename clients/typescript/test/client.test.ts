// What is particular to this language. The conformance suite has the rest.
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { after, type TestContext, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client, type Entry, type Job, Range, type Transaction, tuples } from "../src/index.js";
import { Lines } from "../src/lines.js";

const seeds = `${process.env.KVCTL_SEEDS}`;
const kv = new Client({ seeds, timeoutMs: 120_000, log: () => {} });
after(() => kv.close());

async function until(holds: () => unknown): Promise<void> {
  while (!(await holds())) await setTimeout(20);
}

async function collect(rows: AsyncIterable<Entry>): Promise<Entry[]> {
  const all = [];
  for await (const row of rows) all.push(row);
  return all;
}

/** A client behind a proxy, which passes on only those pieces of requests that `passes` accepts. */
async function proxied(t: TestContext, passes: (piece: Buffer) => boolean): Promise<Client> {
  const [host, port] = `${seeds.split(",")[0]}`.split(":");
  const proxy = createServer((caller) => {
    const store = connect(Number(port), host);
    caller.on("data", (piece) => passes(piece) && store.write(piece));
    store.pipe(caller.on("close", () => store.destroy()).on("error", () => {}));
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const client = new Client({ seeds: `127.0.0.1:${(proxy.address() as AddressInfo).port}`, timeoutMs: 120_000 });
  t.after(() => {
    client.close();
    proxy.close();
  });
  return client;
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
  const read = [
    await collect(kv.scan(prefix)),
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

test("a transaction reads its own writes", async () => {
  const prefix = randomUUID();
  for (const name of "abcd") await kv.put(prefix + name, "1", { ttlMs: 600_000 });
  const texts = (rows: (Entry | undefined)[]): unknown[] => rows.map((row) => row?.text());
  await kv.transact(async (tx) => {
    tx.delete(`${prefix}a`);
    tx.add(`${prefix}b`, 2);
    tx.append(`${prefix}b`, "0");
    tx.put(`${prefix}c`, "kept", { keepTtl: true });
    tx.add(`${prefix}e`);
    tx.put(`${prefix}e`, "new");
    const rows = await tx.multiGet([..."ebabd"].map((name) => prefix + name));
    assert.deepEqual(texts(rows), ["new", "30", undefined, "30", "1"]);
    assert.equal(rows[1]?.revision, 0n);
    assert.ok((await tx.get(`${prefix}c`))?.ttlMs);
    assert.deepEqual(texts(await tx.scan(prefix, { limit: 2 })), ["30", "kept"]);
    assert.deepEqual(texts(await tx.scan(prefix, { limit: 2, reverse: true })), ["new", "1"]);
    assert.deepEqual(await tx.scan(prefix, { limit: 0 }), []);
  });
  assert.deepEqual(texts(await collect(kv.scan(prefix))), ["30", "kept", "1", "new"]);
  for (const read of ["get", "scan"] as const) {
    const ignoringTheFailure = kv.transact(async (tx) => {
      tx.add(`${prefix}e`);
      await assert.rejects(tx[read](`${prefix}e`), { kind: "wrong_value" });
      tx.put(`${prefix}e`, "text");
    });
    await assert.rejects(ignoringTheFailure, { kind: "wrong_value" });
  }
  assert.equal(await kv.getText(`${prefix}e`), "new");
});

test("a transaction whose two reads of a key differ runs again", async () => {
  const key = randomUUID();
  const seen = await kv.transact(async (tx) => {
    const first = await tx.getText(key);
    if (!first) await kv.put(key, "new");
    return [first, await tx.getText(key)];
  });
  assert.deepEqual(seen, ["new", "new"]);
});

test("updates of one key all commit, and a read that waits for its turn asks for heartbeats", async (t) => {
  const key = randomUUID();
  let sent = "";
  const client = await proxied(t, (piece) => {
    sent += piece;
    return true;
  });
  const increment = async (tx: Transaction): Promise<void> => {
    tx.put(key, `${Number((await tx.getText(key)) ?? 0) + 1}`);
  };
  let runCount = 0;
  await client.transact(async (tx) => {
    await increment(tx);
    if (++runCount === 1) await kv.add(key);
  });
  const waiting = sent.split("POST ").filter((one) => one.startsWith("/v1/read") && one.includes('"turn":"'));
  assert.ok(waiting.length > 0 && waiting.every((one) => one.includes("Kv-Heartbeat-Ms")));
  await Promise.all(Array.from({ length: 200 }, () => client.transact(increment)));
  assert.equal(await kv.getText(key), "202");
});

test("a view returns more than a page, and keys in any order", async () => {
  const prefix = randomUUID();
  const keys = Array.from({ length: 1500 }, (_, number) => `${prefix}${1000 + number}`);
  await Promise.all(keys.map((key) => kv.put(key, key.repeat(100))));
  await using view = await kv.view(prefix);
  await kv.deleteRange(prefix);
  const scanned = await collect(view.scan());
  assert.deepEqual(
    scanned.map((row) => `${row.key}`),
    keys,
  );
  const wanted = keys.map((_, number) => `${keys[(number * 601) % 1400]}`).reverse();
  const [absent, ...rows] = await view.multiGet([`${prefix}absent`, ...wanted]);
  assert.equal(absent, undefined);
  assert.deepEqual(
    rows.map((row) => row?.text()),
    wanted.map((key) => key.repeat(100)),
  );
  await assert.rejects(view.get("outside"), { kind: "invalid" });
  await view.close();
  await assert.rejects(view.scan().next(), { kind: "invalid" });
});

test("empty values, newlines and 1 MiB come back whole", async () => {
  const prefix = randomUUID();
  const values = [
    ...["", "\n", '\n{"index":0}\r\n\n'].map((text) => Buffer.from(text)),
    randomBytes(1 << 20),
    Buffer.of(0),
  ];
  const keys = values.map((_, number) => prefix + number);
  await Promise.all(values.map((value, number) => kv.put(prefix + number, value, { ttlMs: 600_000 })));
  const got = await Promise.all(keys.map((key) => kv.get(key)));
  const scanned = await collect(kv.scan(prefix));
  for (const rows of [got, scanned]) {
    assert.deepEqual(
      rows.map((row) => row?.value),
      values,
    );
    assert.deepEqual(
      rows.map((row) => row?.revision),
      got.map((row) => row?.revision),
    );
    assert.ok(rows.every((row) => row?.ttlMs && row.ttlMs <= 600_000));
  }
  assert.ok(Number(got.at(-1)?.value.buffer.byteLength) <= Buffer.poolSize);
});

test("a packed response may be split anywhere, and a truncated value is not returned", () => {
  const response = Buffer.from('\n{"raw":3}\na\nb\n{"raw":0}\n{}\n{"raw":5}\nshor');
  for (let size = 1; size <= response.length; size++) {
    const lines = new Lines();
    const values = [];
    for (let at = 0; at < response.length; at += size) {
      for (const line of lines.read(response.subarray(at, at + size))) values.push(line.bytes?.toString());
    }
    assert.deepEqual(values, ["a\nb", "", undefined]);
  }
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

test("an aborted wait for a lock ends soon in an outage, and its clean-up continues", async (t) => {
  const name = randomUUID();
  let isReachable = true;
  const client = await proxied(t, () => isReachable);
  await using _held = await kv.lock(name, { ttlMs: 600_000 });
  const stop = new AbortController();
  const waiting = client.lock(name, { fair: true, signal: stop.signal });
  await until(async () => (await kv.scanPage(`${name}#`)).rows.length);
  isReachable = false;
  stop.abort();
  // The clean-up would take the client's whole timeout.
  await assert.rejects(Promise.race([waiting, setTimeout(30_000, "late", { ref: false })]), { name: "AbortError" });
  isReachable = true;
  await until(async () => (await kv.scanPage(`${name}#`)).rows.length === 0);
});

test("a write that is aborted after it was sent is in doubt", async (t) => {
  const stop = new AbortController();
  const client = await proxied(t, (piece) => {
    if (piece.includes("/v1/batch")) stop.abort();
    return !stop.signal.aborted;
  });
  await assert.rejects(client.put("key", "", { signal: stop.signal }), { kind: "in_doubt" });
  await assert.rejects(client.put("key", "", { signal: stop.signal }), { name: "AbortError" });
});

test("an election fails when its client is closed", async () => {
  const client = new Client({ seeds, timeoutMs: 120_000 });
  await assert.rejects(
    client.lead(randomUUID(), () => client.close()),
    { kind: "closed" },
  );
  await assert.rejects(
    client.lead(randomUUID(), () => assert.fail("it leads")),
    { kind: "closed" },
  );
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
