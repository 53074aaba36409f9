import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { ensure, isOutage, KvError } from "./errors.js";
import type { Call } from "./exchange.js";
import { Lease, msLeft, readClocks } from "./lease.js";
import type { CallOptions, Session } from "./session.js";
import { base64, checkOptions, type Data, toBytes, toMs, toText } from "./values.js";
import { Latch, now, pause } from "./waiting.js";
import { type Fields, type Message, RENEW, type Route } from "./wire.js";

export interface LockOptions extends CallOptions {
  /** The lock expires so long after its holder crashes; 10 s by default, and at least 1 s. */
  ttlMs?: number;
  /** Unlimited by default; 0 tries once. */
  waitMs?: number;
  /** Callers that pass it get the lock in the order of their arrival. */
  fair?: boolean;
  /** What others see as the holder; the host and process by default. */
  owner?: string;
}

const ACQUIRE: Route = { target: "/v1/acquire?", isLasting: true };

// The first poll is short. Its end shows that a store is reachable, and brings the ticket.
const FIRST_POLL_MS = 1000;
const POLL_MS = 30_000;
export const OUTAGE_MS = 500;

// A caller that gives up waits so long for its clean-up, which then continues in the background.
const CLEAN_UP_MS = 1000;

/** A lock that is held, and renewed in the background. */
export class Lock implements AsyncDisposable {
  #release?: Promise<boolean>;

  /** @internal */
  constructor(
    readonly name: Buffer,
    /** The fencing token, which increases with every acquisition. */
    readonly token: bigint,
    /** @internal */
    readonly lease: Lease,
    private readonly unlock: () => Promise<boolean | undefined>,
  ) {}

  /** False as soon as another caller may hold the lock. */
  get isHeld(): boolean {
    return this.lease.isHeld;
  }

  /** Aborts when the lock is lost. After a pause of the process, `isHeld` knows that sooner. */
  get signal(): AbortSignal {
    return this.lease.signal;
  }

  /** Returns whether the lock was held until now. If no store is reachable, the lock expires by itself. */
  release(): Promise<boolean> {
    const wasHeld = this.isHeld;
    this.lease.stop();
    this.#release ??= this.unlock().then((wasDeleted) =>
      this.lease.grant.site.isLeft ? wasHeld : (wasDeleted ?? wasHeld),
    );
    return this.#release;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** One caller that wants a lock. */
export class Holder {
  readonly #name: Buffer;
  readonly #ttlMs: number;
  readonly #deadline: number;
  readonly #fields: Fields;
  #ticket?: string;
  /** It may yet take the lock. */
  #openPoll?: Call;

  constructor(
    private readonly session: Session,
    name: Data,
    private readonly options: LockOptions,
  ) {
    const { ttlMs = 10_000, waitMs = Number.POSITIVE_INFINITY, owner = `${hostname()}/${process.pid}` } = options;
    checkOptions(options, "ttlMs", "waitMs", "fair", "owner", "signal");
    ensure(waitMs >= 0, `waitMs is 0 or more, not ${waitMs}`);
    this.#name = Buffer.from(toBytes(name));
    this.#ttlMs = toMs(ttlMs, "ttlMs", 1000);
    this.#deadline = now() + waitMs;
    const holder = randomBytes(8).toString("hex");
    this.#fields = { key: base64(name), key_encoding: "base64", owner: toText(owner), holder };
  }

  async acquire(): Promise<Lock> {
    try {
      return await this.#pollUntilHeld();
    } catch (error) {
      if (this.#openPoll || this.#ticket) {
        const cleaned = new Latch();
        void this.#cleanUp().finally(() => cleaned.set());
        await cleaned.wait(CLEAN_UP_MS);
      }
      throw error;
    }
  }

  /** The last poll is sent again without a wait. That ends its ticket, and no copy takes the lock after it. */
  async #cleanUp(): Promise<void> {
    const last = this.#newPoll(0, false, undefined);
    if (this.#openPoll) last.idempotency = this.#openPoll.idempotency;
    await this.session.run(last).catch(() => {});
    await this.#unlock(false);
  }

  async #pollUntilHeld(): Promise<Lock> {
    const [name, ttlMs] = [`the lock '${this.#name}'`, this.#ttlMs];
    for (let pollMs = FIRST_POLL_MS; ; ) {
      const [sent, earlierSite] = [readClocks(), this.session.sites.site];
      const until = Math.min(this.#deadline, now() + pollMs);
      let why = "";
      try {
        const result = await this.#poll(until);
        const site = earlierSite ?? this.session.sites.site;
        if (!result.problem && site && !site.isLeft && msLeft(sent, ttlMs) > (pollMs ? ttlMs / 3 : 0)) {
          const renewal = { op: "renew_lock", ...this.#fields, ttl_ms: ttlMs };
          const lease = new Lease(this.session, { kind: "lock_lost", name, ttlMs, renewal, sent, site });
          return new Lock(this.#name, BigInt(result.token_string), lease, () => this.#unlock(true));
        }
        // After a long wait, little of the TTL is sure. Another poll finds the lock, and renews it.
        if (!result.problem && pollMs) {
          pollMs = 0;
          continue;
        }
        why = result.problem?.detail ?? "acquiring it took longer than its TTL";
      } catch (error) {
        if (!isOutage(error) || pollMs === FIRST_POLL_MS || this.options.signal?.aborted) throw error;
        why = error.message;
        await pause(OUTAGE_MS, () => this.options.signal?.aborted);
      }
      if (until >= this.#deadline || now() >= this.#deadline)
        throw new KvError("locked", `${name} is not free: ${why}`);
      pollMs = POLL_MS;
    }
  }

  async #poll(until: number): Promise<Message> {
    const call = this.#newPoll(until, until < this.#deadline, this.options.signal);
    try {
      const result = await this.session.run(call);
      this.#ticket = result.problem?.ticket;
      if (!result.problem) this.#openPoll = call;
      return result;
    } catch (error) {
      if (call.isInDoubt) this.#openPoll = call;
      this.options.signal?.throwIfAborted();
      throw error;
    }
  }

  #newPoll(waitUntil: number, stays: boolean, signal: AbortSignal | undefined): Call {
    const body = { ...this.#fields, ttl_ms: this.#ttlMs, fair: this.options.fair, ticket: this.#ticket, stays };
    return this.session.newCall(ACQUIRE, body, { isWrite: true, waitUntil, signal });
  }

  /** No lease ends during maintenance or an outage. So the delete of a held lock is repeated in the background. */
  async #unlock(repeats: boolean, isFirst = true): Promise<boolean | undefined> {
    const options = { isWrite: true, timeoutMs: Math.min(this.#ttlMs / 2, this.session.timeoutMs) };
    try {
      return (await this.session.call(RENEW, { op: "unlock", ...this.#fields }, options)).applied;
    } catch (error) {
      if (!repeats || !isOutage(error)) return undefined;
      if (isFirst) this.session.log(`the lock '${this.#name}' is not released yet, retrying: ${error}`);
      setTimeout(() => this.#unlock(true, false), OUTAGE_MS).unref();
      return undefined;
    }
  }
}
