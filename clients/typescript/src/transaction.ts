import { ensure, hasKind, KvError } from "./errors.js";
import { Lock } from "./lock.js";
import { type EnqueueOptions, newJob } from "./queue.js";
import { checkedLimit, type ScanOptions } from "./scan.js";
import type { Session } from "./session.js";
import type { Site } from "./sites.js";
import {
  type Data,
  Entry,
  type Keys,
  keysFields,
  operation,
  type PutOptions,
  rangeFields,
  toBytes,
  toDigits,
  toEntry,
  toJson,
  toKeys,
  toRange,
  valueFields,
} from "./values.js";
import { backOffMs, Gate, now, pause, type Turn } from "./waiting.js";
import { bytesIn, type Fields, type Message } from "./wire.js";

// A function that has a key's turn may be slow, or may wait for one of those behind it.
const STALL_MS = 1500;

/** The maps of a transaction have keys in Latin-1, which sort like their bytes. */
function nameOf(key: Data): string {
  return toBytes(key).toString("latin1");
}

/** One run of a transaction's function. Its writes are buffered, and its reads see them. */
export class Transaction {
  readonly #rows = new Map<string, Entry | undefined>();
  readonly #writes = new Map<string, Fields[]>();
  readonly #locks = new Set<Lock>();
  readonly #jobOperations: Fields[] = [];
  readonly #proofs: string[] = [];
  /** No other site can check its proofs (Site law). */
  #site?: Site;
  #openReadCount = 0;
  #hasScanned = false;
  #hasEnded = false;

  /** @internal */
  constructor(private readonly runs: Runs) {}

  async get(key: Data): Promise<Entry | undefined> {
    return (await this.multiGet([key]))[0];
  }

  async getText(key: Data): Promise<string | undefined> {
    return (await this.get(key))?.text();
  }

  async getJson<T = unknown>(key: Data): Promise<T | undefined> {
    return (await this.get(key))?.json<T>();
  }

  /** Reads in one round trip. A row that the transaction has written has the revision 0. */
  async multiGet(keys: readonly Data[]): Promise<(Entry | undefined)[]> {
    this.#checkOpen();
    const wanted = toKeys(keys).map((key) => ({ key, writes: this.#writes.get(nameOf(key)) ?? [] }));
    const isUnknown = ({ key, writes }: (typeof wanted)[number]): boolean =>
      !this.#rows.has(nameOf(key)) && writes[0]?.op !== "put" && writes[0]?.op !== "delete";
    const unread = wanted.filter(isUnknown).map(({ key }) => key);
    for (let done = 0; done < unread.length; ) {
      for (const row of (await this.#read(keysFields(unread, done))).rows) {
        const key = unread[done++] as Buffer;
        if (!this.#rows.has(nameOf(key))) this.#rows.set(nameOf(key), row ? toEntry(row, key) : undefined);
      }
    }
    return wanted.map(({ key, writes }) => after(key, this.#rows.get(nameOf(key)), writes));
  }

  /** The transaction commits only if no row was added, changed or deleted since; with a limit, up to the last row. */
  async scan(keys: Keys, options: Pick<ScanOptions, "limit" | "reverse"> = {}): Promise<Entry[]> {
    this.#checkOpen();
    const [range, limit, { reverse }] = [toRange(keys), checkedLimit(options.limit), options];
    if (limit === 0) return [];
    const own = [...this.#writes].filter(([name]) => range.contains(Buffer.from(name, "latin1")));
    const deletedCount = own.filter(([, writes]) => writes.at(-1)?.op === "delete").length;
    this.#hasScanned = true;
    const asked = { ...rangeFields(range), reverse, limit: Number.isFinite(limit) ? limit + deletedCount : undefined };
    const stored = (await this.#read({ ranges: [asked] })).ranges[0].rows.map((row) => toEntry(row));
    const rows = new Map<string, Entry | undefined>(stored.map((row) => [nameOf(row.key), row]));
    for (const [name, writes] of own) rows.set(name, after(Buffer.from(name, "latin1"), rows.get(name), writes));
    const sorted = [...rows.keys()].sort().flatMap((name) => rows.get(name) ?? []);
    return (reverse ? sorted.reverse() : sorted).slice(0, limit);
  }

  put(key: Data, value: Data, options?: PutOptions): void {
    this.#write(key, operation("put", key, valueFields(value, options)));
  }

  putJson(key: Data, document: unknown, options?: PutOptions): void {
    this.put(key, toJson(document), options);
  }

  delete(key: Data): void {
    this.#write(key, operation("delete", key));
  }

  /** It reads nothing, so it causes no conflict. */
  add(key: Data, by: number | bigint = 1): void {
    this.#write(key, operation("add", key, { by: toDigits(by) }));
  }

  /** It reads nothing, so it causes no conflict. */
  append(key: Data, more: Data): void {
    this.#write(key, operation("append", key, valueFields(more)));
  }

  /** Adds a job if the transaction commits, and returns its id. */
  enqueue(queue: string, payload: Data, options: Omit<EnqueueOptions, "signal"> = {}): string {
    const job = newJob(queue, payload, options);
    this.addJobOperation(job);
    return job.id;
  }

  /** Commits only while the lock is held, and otherwise fails as `lock_lost`. */
  require(lock: Lock): void {
    this.#checkOpen();
    ensure(lock instanceof Lock, "require takes a lock: await kv.lock(…)");
    this.#locks.add(lock);
  }

  /** @internal */
  addJobOperation(fields: Fields): void {
    this.#checkOpen();
    this.#jobOperations.push(fields);
  }

  /** @internal False = a conflict. */
  async commit(): Promise<boolean> {
    this.#hasEnded = true;
    ensure(
      this.#openReadCount === 0,
      "the transaction's function returned during a read: await it. Nothing was written",
    );
    if (await this.runs.waitForOthers([...this.#writes.keys()].filter((name) => this.#rows.has(name)))) return false;
    const checks = [...this.#locks].map((lock) => {
      if (lock.lease.grant.site.isLeft) throw new KvError("lock_lost", "another site has become the primary");
      this.#site ??= lock.lease.grant.site;
      return operation("check", lock.name, { revision: `${lock.token}` });
    });
    return this.#send([...checks, ...[...this.#writes.values()].flat(), ...this.#jobOperations]);
  }

  /** @internal False = a conflict: the function may have failed on reads from different moments. */
  async abort(error: unknown): Promise<boolean> {
    this.#hasEnded = true;
    if (error instanceof KvError && error.kind !== "wrong_value" && error.kind !== "invalid")
      return error.kind !== "conflict";
    return this.#send([]).catch(() => true);
  }

  async #send(operations: Fields[]): Promise<boolean> {
    const runs = this.runs;
    const proofs = this.#proofs;
    const turn = runs.turn;
    runs.turn = undefined;
    // One read of one key needs no check against others.
    const isConsistent = !this.#hasScanned && this.#rows.size <= 1 && proofs.length <= 1;
    if (operations.length === 0 && !turn && isConsistent) return true;
    const options = { isWrite: operations.length > 0, signal: runs.signal, site: this.#site };
    const { problem } = await runs.session
      .call({ target: "/v1/transact?", isUrgent: proofs.length > 0 }, { operations, proofs, turn }, options)
      .catch((error): Partial<Message> => {
        if (!hasKind(error, "conflict")) throw error;
        return { problem: { kind: error.kind, detail: error.message, retry: "never" } };
      });
    if (problem?.kind === "condition_failed") {
      const lost = [...this.#locks].find((lock) =>
        problem.failed?.some((one) => lock.name.equals(bytesIn(one, "key"))),
      );
      if (lost) throw new KvError("lock_lost", `the lock '${lost.name}' has expired or was released`);
      throw new KvError("claim_lost", "the job is completed already, or its claim has expired");
    }
    runs.turn = problem?.turn;
    return !problem;
  }

  async #read(fields: Fields): Promise<Message> {
    const { session, signal, turn } = this.runs;
    this.#site ??= session.sites.site;
    this.#openReadCount++;
    try {
      const route = { target: "/v1/read?", isUrgent: this.#proofs.length > 0 };
      const read = await session.call(route, { ...fields, turn }, { signal, site: this.#site });
      this.#site ??= session.sites.site;
      if (!this.#hasEnded) this.runs.turn = read.turn ?? undefined;
      this.#proofs.push(read.proof);
      return read;
    } finally {
      this.#openReadCount--;
    }
  }

  #write(key: Data, write: Fields): void {
    this.#checkOpen();
    const replaces = write.op === "delete" || (write.op === "put" && !write.keep_ttl);
    this.#writes.set(nameOf(key), replaces ? [write] : [...(this.#writes.get(nameOf(key)) ?? []), write]);
  }

  #checkOpen(): void {
    ensure(!this.#hasEnded, "the transaction has ended: use it only until its function returns");
  }
}

/** What the transaction sees of a key after its own writes. */
function after(key: Buffer, row: Entry | undefined, writes: Fields[]): Entry | undefined {
  if (writes.length === 0) return row;
  let value = row?.value;
  for (const write of writes) {
    if (write.op === "add") {
      const digits = value?.toString("latin1") ?? "0";
      if (!/^[-+]?\d{1,20}$/.test(digits)) throw new KvError("wrong_value", `the value of '${key}' is not an integer`);
      value = toBytes(`${BigInt(digits) + BigInt(write.by as string)}`);
    } else {
      const before = write.op === "append" && value ? [value] : [];
      value = write.op === "delete" ? undefined : Buffer.concat([...before, bytesIn(write, "value")]);
    }
  }
  return value && new Entry(key, value, 0n);
}

const gatesOf = new WeakMap<Session, Map<string, Gate>>();

/** The runs of one transaction. */
export class Runs {
  /** From the second run on, it reserves the keys of the run before. */
  turn?: string;
  readonly #deadline: number;
  #leave?: Turn["leave"];

  constructor(
    readonly session: Session,
    readonly signal?: AbortSignal,
  ) {
    this.#deadline = now() + session.timeoutMs;
  }

  async run<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    try {
      for (let count = 1; ; count++) {
        const tx = new Transaction(this);
        const outcome = await (async () => work(tx))().then(
          (result) => ({ result }),
          (error: unknown) => ({ error }),
        );
        if ("error" in outcome && (await tx.abort(outcome.error))) throw outcome.error;
        if ("result" in outcome && (await tx.commit())) return outcome.result;
        if (count > 1) await pause(backOffMs(count - 2));
        if (now() >= this.#deadline) throw new KvError("conflict", `the transaction conflicted ${count} times`);
      }
    } finally {
      this.#leave?.();
    }
  }

  /**
   * The transactions of a client that update one key commit one after the other, since all but one would fail.
   * Returns whether it has waited, so that its reads are out of date.
   */
  async waitForOthers(updated: string[]): Promise<boolean> {
    const gates = gatesOf.get(this.session) ?? new Map<string, Gate>();
    const name = updated.find((one) => gates.has(one)) ?? updated.sort()[0];
    if (this.#leave || name === undefined) return false;
    const gate = gates.get(name) ?? new Gate(1);
    gatesOf.set(this.session, gates.set(name, gate));
    const turn = gate.enter(this.#deadline);
    this.#leave = () => {
      turn.leave();
      if (gate.count === 0) gates.delete(name);
    };
    if (turn.entered.isSet) return false;
    await turn.entered.wait(this.#deadline - now(), () => this.signal?.aborted || now() > gate.movedAt + STALL_MS);
    return true;
  }
}
