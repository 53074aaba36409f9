import { ensure, hasKind, KvError } from "./errors.js";
import { Lock } from "./lock.js";
import { type EnqueueOptions, newJob } from "./queue.js";
import { checkedLimit, readKeys, type ScanOptions, toKeys } from "./scan.js";
import type { Session } from "./session.js";
import type { Site } from "./sites.js";
import { KeyTurn } from "./turns.js";
import {
  type Data,
  type Entry,
  type Keys,
  operation,
  type PutOptions,
  rangeFields,
  toBytes,
  toDigits,
  toEntry,
  toJson,
  toRange,
  valueFields,
} from "./values.js";
import { backOffMs, now, pause } from "./waiting.js";
import { bytesIn, type Fields, type Message } from "./wire.js";

/** A key as text, by which a map finds it. */
function nameOf(key: Data): string {
  return toBytes(key).toString("latin1");
}

/** One run of a transaction's function. Its writes are buffered, and its reads see them. */
export class Transaction {
  readonly #writes = new Map<string, Fields[]>();
  readonly #readNames = new Set<string>();
  readonly #locks = new Set<Lock>();
  readonly #jobOperations: Fields[] = [];
  readonly #proofs: string[] = [];
  /** No other site can check its proofs (Site law). */
  #site?: Site;
  /** Such a failure tells of a stored value, and has no proof. So nothing commits after it. */
  #wrongValue?: unknown;
  #openReadCount = 0;
  #readKeyCount = 0;
  #hasScanned = false;
  #hasEnded = false;

  /** @internal */
  constructor(
    private readonly session: Session,
    private readonly signal: AbortSignal | undefined,
    /** @internal From the second run on, it reserves the keys of the run before. */
    public turn: string | undefined,
  ) {}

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
    const wanted = toKeys(keys);
    this.#readKeyCount += wanted.length;
    // A later page must not see writes that follow this call.
    const writes = new Map(wanted.map(nameOf).map((name) => [name, this.#writes.get(name)]));
    for (const name of writes.keys()) this.#readNames.add(name);
    return readKeys(wanted, (fields, page) => {
      const names = [...new Set(page.map(nameOf))];
      const operations = names.flatMap((name) => writes.get(name) ?? []);
      return this.#read({ ...fields, operations });
    });
  }

  /** The transaction commits only if no row was added, changed or deleted since; with a limit, up to the last row. */
  async scan(keys: Keys, options: Pick<ScanOptions, "limit" | "reverse"> = {}): Promise<Entry[]> {
    this.#checkOpen();
    const range = toRange(keys);
    const limit = checkedLimit(options.limit);
    const asked = {
      ...rangeFields(range),
      reverse: options.reverse,
      limit: Number.isFinite(limit) ? limit : undefined,
    };
    const names = [...this.#writes.keys()].filter((name) => range.contains(Buffer.from(name, "latin1")));
    const operations = names.flatMap((name) => this.#writes.get(name) ?? []);
    this.#hasScanned = true;
    const { ranges } = await this.#read({ ranges: [asked], operations });
    return ranges[0].rows.map((row) => toEntry(row));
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
  async commit(keyTurn: KeyTurn): Promise<boolean> {
    this.#hasEnded = true;
    ensure(
      this.#openReadCount === 0,
      "the transaction's function returned during a read: await it. Nothing was written",
    );
    if (this.#wrongValue) {
      if (await this.abort(this.#wrongValue)) throw this.#wrongValue;
      return false;
    }
    if (await keyTurn.take([...this.#writes.keys()].filter((name) => this.#readNames.has(name)))) return false;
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
    const proofs = this.#proofs;
    const turn = this.turn;
    this.turn = undefined;
    // One read of one key needs no check against others.
    const isConsistent = !this.#hasScanned && this.#readKeyCount <= 1;
    if (operations.length === 0 && !turn && isConsistent) return true;
    const options = { isWrite: operations.length > 0, signal: this.signal, site: this.#site };
    const { problem } = await this.session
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
    this.turn = problem?.turn;
    return !problem;
  }

  async #read(fields: Fields): Promise<Message> {
    const { session, signal, turn } = this;
    this.#site ??= session.sites.site;
    this.#openReadCount++;
    try {
      // The copy of a read that waits for its turn could reserve the keys again after the commit.
      const route = { target: "/v1/read?", isUrgent: this.#proofs.length > 0, hasHeartbeats: turn !== undefined };
      const read = await session.call(route, { ...fields, turn }, { signal, site: this.#site });
      this.#site ??= session.sites.site;
      if (!this.#hasEnded) this.turn = read.turn ?? undefined;
      this.#proofs.push(read.proof);
      return read;
    } catch (error) {
      if (hasKind(error, "wrong_value")) this.#wrongValue = error;
      throw error;
    } finally {
      this.#openReadCount--;
    }
  }

  #write(key: Data, write: Fields): void {
    this.#checkOpen();
    const replaces = write.op === "delete" || (write.op === "put" && !write.keep_ttl);
    const name = nameOf(key);
    const earlier = replaces ? [] : (this.#writes.get(name) ?? []);
    this.#writes.set(name, [...earlier, write]);
  }

  #checkOpen(): void {
    ensure(!this.#hasEnded, "the transaction has ended: use it only until its function returns");
  }
}

/** Runs the function, and again after each conflict, until the client's timeout. */
export async function transact<T>(
  session: Session,
  work: (tx: Transaction) => T | Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const deadline = now() + session.timeoutMs;
  const keyTurn = new KeyTurn(session.updates, deadline, signal);
  let turn: string | undefined;
  try {
    for (let count = 1; ; count++) {
      const tx = new Transaction(session, signal, turn);
      let returned: { result: T } | undefined;
      try {
        returned = { result: await work(tx) };
      } catch (error) {
        if (await tx.abort(error)) throw error;
      }
      if (returned && (await tx.commit(keyTurn))) return returned.result;
      turn = tx.turn;
      if (count > 1) await pause(backOffMs(count - 2));
      if (now() >= deadline)
        throw new KvError(
          "conflict",
          `the timeout ended in run ${count} of the transaction, while other writers were updating its keys`,
        );
    }
  } finally {
    keyTurn.leave?.();
  }
}
