import { lead } from "./election.js";
import { ensure, KvError } from "./errors.js";
import type { Handler } from "./job.js";
import { Holder, type Lock, type LockOptions } from "./lock.js";
import { type EnqueueOptions, newJob } from "./queue.js";
import { count, multiGet, type Page, SCAN_OPTIONS, type ScanOptions, scan, toKeys } from "./scan.js";
import { type CallOptions, type ClientOptions, Session } from "./session.js";
import { type Transaction, transact } from "./transaction.js";
import {
  base64,
  checkOptions,
  type Data,
  Entry,
  type Keys,
  operation,
  type PutOptions,
  putFields,
  Range,
  rangeFields,
  toBytes,
  toDigits,
  toEntry,
  toJson,
  toMs,
  toRange,
  ttlField,
  valueFields,
} from "./values.js";
import { View } from "./view.js";
import { type Batch, type WatchOptions, watch } from "./watch.js";
import { BATCH, bytesIn, type Fields, type Message, toForm } from "./wire.js";
import { Crowd, Worker, type WorkerOptions } from "./worker.js";

export interface GetOptions extends CallOptions {
  /** Reads from the nearest replica, which may miss writes of so long ago. With 0, the read is linearizable. */
  maxStalenessMs?: number;
}

/** The key still has the entry's revision or this one, has the value, or is absent (null). */
export type Expected = Entry | bigint | Data | null;

/** A client of one cluster. It connects with its first call, and one is enough for a program. */
export class Client implements Disposable {
  readonly #session: Session;
  readonly #crowd = new Crowd();

  constructor(options: ClientOptions | string) {
    this.#session = new Session(typeof options === "object" ? options : { seeds: options });
  }

  /** Watches and workers end, locks are lost, and calls in progress fail. */
  close(): void {
    this.#session.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Returns undefined if the key is absent. */
  async get(key: Data, options: GetOptions = {}): Promise<Entry | undefined> {
    const own = Buffer.from(toBytes(key));
    const get = operation("get", own, staleness(options));
    const { row, bytes } = await this.#session.call(BATCH, get, { signal: options.signal });
    return row ? toEntry(row, own, bytes) : undefined;
  }

  async getText(key: Data, options?: GetOptions): Promise<string | undefined> {
    return (await this.get(key, options))?.text();
  }

  async getJson<T = unknown>(key: Data, options?: GetOptions): Promise<T | undefined> {
    return (await this.get(key, options))?.json<T>();
  }

  /** It does not transfer the value. */
  async exists(key: Data, options: GetOptions = {}): Promise<boolean> {
    const get = operation("get", key, { exists_only: true, ...staleness(options) });
    return (await this.#session.call(BATCH, get, { signal: options.signal })).row !== null;
  }

  /** Returns the rows in the order of the keys. Use a transaction to read them at one point in time. */
  async multiGet(keys: readonly Data[], options: GetOptions = {}): Promise<(Entry | undefined)[]> {
    return multiGet(this.#session, keys, staleness(options), options);
  }

  /** Returns the key's new revision. */
  async put(key: Data, value: Data, options?: PutOptions & CallOptions): Promise<bigint> {
    return BigInt((await this.#write("put", key, putFields(options), options, copyOf(value))).revision_string);
  }

  async putJson(key: Data, document: unknown, options?: PutOptions & CallOptions): Promise<bigint> {
    return this.put(key, toJson(document), options);
  }

  /** False = the key is not as expected, and nothing was written. */
  async compareAndPut(
    key: Data,
    expected: Expected,
    value: Data,
    options?: PutOptions & CallOptions,
  ): Promise<boolean> {
    const fields = { ...putFields(options), if: condition(expected) };
    return (await this.#write("put", key, fields, options, copyOf(value))).applied;
  }

  /** Returns the previous value, or undefined if the key was absent. */
  async getAndPut(key: Data, value: Data, options?: CallOptions): Promise<Buffer | undefined> {
    const { previous } = await this.#write("get_and_put", key, {}, options, copyOf(value));
    if (previous === null) return undefined;
    if (previous && "value" in previous) return bytesIn(previous, "value");
    throw new KvError("in_doubt", "the key was set, but its previous value is lost");
  }

  async delete(key: Data, options?: CallOptions): Promise<void> {
    await this.#write("delete", key, {}, options);
  }

  async compareAndDelete(key: Data, expected: NonNullable<Expected>, options?: CallOptions): Promise<boolean> {
    return (await this.#write("delete", key, { if: condition(expected) }, options)).applied;
  }

  /** Deletes region by region, and is not retried once it is in doubt. It rejects an empty prefix or bound. */
  async deleteRange(keys: Keys, { signal }: CallOptions = {}): Promise<void> {
    const { start, end, hasEmptyBound } = toRange(keys);
    ensure(!hasEmptyBound, "a prefix or bound of a range delete is empty: use Range.startingAt, before or all");
    const bounds = toForm({ start: start.length > 0 && start, end: end.length > 0 && end }) || "all=true";
    const route = { target: `/v1/range?${bounds}&`, method: "DELETE", isNeverCopied: true };
    await this.#session.call(route, "", { isWrite: true, signal });
  }

  /** Sets up to 10,000 keys. It is faster than a transaction, but not atomic: after `in_doubt`, any may be set. */
  async multiPut(rows: Iterable<readonly [Data, Data]>, options: { ttlMs?: number } & CallOptions = {}): Promise<void> {
    checkOptions(options, "ttlMs", "signal");
    ensure(Symbol.iterator in Object(rows), "give a Map, or pairs of key and value such as those of Object.entries");
    const pairs = [...rows];
    ensure(pairs.every(isPair), "each row is a pair of key and value");
    const values = { values: pairs.map((pair) => base64(pair[1])), value_encoding: "base64" };
    const keys = pairs.map((pair) => pair[0]);
    await this.#writeKeys("/v1/multi-put?", keys, { ...values, ttl_ms: ttlField(options.ttlMs) }, options);
  }

  /** Deletes up to 10,000 keys. It is not atomic: after `in_doubt`, any of them may be deleted. */
  async multiDelete(keys: readonly Data[], options: CallOptions = {}): Promise<void> {
    await this.#writeKeys("/v1/multi-delete?", toKeys(keys), {}, options);
  }

  /** Counts in the stores. It is no snapshot. */
  async count(keys: Keys, options: CallOptions = {}): Promise<number> {
    checkOptions(options, "signal");
    return count(this.#session, keys, options);
  }

  /** Restarts the key's TTL if it is as expected. */
  async touch(key: Data, expected: NonNullable<Expected>, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return (await this.#write("touch", key, { ttl_ms: ttlField(ttlMs), if: condition(expected) }, options)).applied;
  }

  /** Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the TTL. */
  async add(key: Data, by: number | bigint = 1, options: { ttlMs?: number } & CallOptions = {}): Promise<bigint> {
    checkOptions(options, "ttlMs", "signal");
    return this.#writeForNumber("add", key, { by: toDigits(by), ttl_ms: ttlField(options.ttlMs) }, options);
  }

  /** Returns the value's new length. The key keeps its TTL. */
  async append(key: Data, more: Data, options?: CallOptions): Promise<number> {
    return Number(await this.#writeForNumber("append", key, valueFields(more), options));
  }

  /** Allocates numbers of the key's sequence, which starts at 0, and returns the first. A count of 0 only reads it. */
  async nextSequence(key: Data, count: number | bigint = 1, options?: CallOptions): Promise<bigint> {
    return this.#writeForNumber("sequence", key, { count: toDigits(count) }, options);
  }

  /** Sets the sequence's next number, and returns the previous one. Numbers may repeat. */
  async resetSequence(key: Data, to: number | bigint, options?: CallOptions): Promise<bigint> {
    return this.#writeForNumber("reset_sequence", key, { to: toDigits(to) }, options);
  }

  /** Reads a page at a time, so it is no snapshot. */
  async *scan(keys: Keys, options: ScanOptions = {}): AsyncGenerator<Entry> {
    checkOptions(options, ...SCAN_OPTIONS);
    for await (const page of scan(this.#session, keys, options)) {
      // With `yield*`, each row would pass through two further promises.
      for (const row of page.rows) yield row;
    }
  }

  /** Returns up to `limit` rows, by default 100, which follow the token of the previous page. */
  async scanPage(keys: Keys, options: ScanOptions & { token?: string } = {}): Promise<Page> {
    checkOptions(options, ...SCAN_OPTIONS, "token");
    const { limit = 100, token } = options;
    ensure(limit >= 1, `a page has 1 row or more, not ${limit}`);
    let page: Page = { rows: [] };
    for await (const part of scan(this.#session, keys, { ...options, limit }, { token, looksAhead: true })) {
      page = { rows: page.rows.concat(part.rows), token: part.token };
    }
    return page;
  }

  /** Opens a snapshot read of a range. Writes to it pause while it opens. */
  async view(keys: Keys, { signal }: CallOptions = {}): Promise<View> {
    const opened = await this.#session.call({ target: "/v1/views/open?" }, rangeFields(toRange(keys)), { signal });
    return new View(this.#session, opened.view, opened.cursor);
  }

  /** Runs the function as a serializable transaction, again after each conflict, and returns its result. */
  transact<T>(work: (tx: Transaction) => T | Promise<T>, options?: CallOptions): Promise<T> {
    return transact(this.#session, work, options?.signal);
  }

  /** Yields the rows of a range and then its changes, until the signal aborts. It starts with the first iteration. */
  watch(keys: Keys, options: WatchOptions = {}): AsyncGenerator<Batch> {
    return watch(this.#session, keys, options);
  }

  /** Waits for a lock, and fails as `locked` after `waitMs`. */
  async lock(name: Data, options: LockOptions = {}): Promise<Lock> {
    return new Holder(this.#session, name, options).acquire();
  }

  /**
   * Runs the function in one process at a time, until it returns as the leader or the options' signal aborts.
   * Its own signal also aborts when the leadership is lost. Then the process stands for election again.
   * It fails as `closed` if the client is closed.
   */
  lead(
    name: Data,
    work: (lock: Lock, signal: AbortSignal) => unknown,
    options: Omit<LockOptions, "fair" | "waitMs"> = {},
  ): Promise<void> {
    return lead(this.#session, name, work, options);
  }

  /** Yields the owner of a lock or election, and then each new one; undefined = there is none. */
  async *observeLeader(name: Data, { signal }: CallOptions = {}): AsyncGenerator<string | undefined> {
    const key = Range.between(name, Buffer.concat([toBytes(name), Buffer.of(0)]));
    for await (const { changes } of this.watch(key, { signal })) {
      const last = changes.at(-1);
      if (last) yield last.kind === "put" ? last.value.toString().replace(/ #[\da-f]{16}$/, "") : undefined;
    }
  }

  /** Adds a job, and returns its id. */
  async enqueue(queue: string, payload: Data, options: EnqueueOptions = {}): Promise<string> {
    const job = newJob(queue, payload, options);
    await this.#session.call(BATCH, job, { isWrite: true, signal: options.signal });
    return job.id;
  }

  /** Runs the jobs of a queue, through outages and denials, until the signal aborts. */
  async runWorker(queue: string, handler: Handler, options: WorkerOptions = {}): Promise<void> {
    await new Worker(this.#session, this.#crowd, queue, handler, options).run();
  }

  #write(op: string, key: Data, fields: Fields, options?: CallOptions, raw?: Buffer): Promise<Message> {
    const write = operation(op, key, { ...fields, raw: raw?.length });
    return this.#session.call(BATCH, write, { isWrite: true, raw, signal: options?.signal });
  }

  async #writeKeys(target: string, keys: Data[], more: Fields, { signal }: CallOptions): Promise<void> {
    const body = { keys: keys.map(base64), key_encoding: "base64", ...more };
    await this.#session.call({ target, isNeverCopied: true }, body, { isWrite: true, signal });
  }

  async #writeForNumber(op: string, key: Data, fields: Fields, options?: CallOptions): Promise<bigint> {
    const { number } = await this.#write(op, key, fields, options);
    if (number === undefined) throw new KvError("in_doubt", "the write took effect, but its result is lost");
    return BigInt(number);
  }
}

/** The caller may change its array while the call waits or is retried. */
function copyOf(value: Data): Buffer {
  return value instanceof Uint8Array ? Buffer.from(value) : toBytes(value);
}

function isPair(row: unknown): boolean {
  return Array.isArray(row) && row.length === 2;
}

function condition(expected: Expected): Fields {
  ensure(expected !== undefined, "the expected state is undefined: pass null for an absent key");
  if (expected === null) return { absent: true };
  if (expected instanceof Entry) return { revision: `${expected.revision}` };
  return typeof expected === "bigint" ? { revision: `${expected}` } : valueFields(expected);
}

function staleness({ maxStalenessMs: ms }: GetOptions): Fields | undefined {
  return ms === undefined ? undefined : { max_staleness_ms: toMs(ms, "maxStalenessMs", 0) };
}
