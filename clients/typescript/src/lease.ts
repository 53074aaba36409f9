import { KvError } from "./errors.js";
import type { Session } from "./session.js";
import type { Site } from "./sites.js";
import { now } from "./waiting.js";
import { type Fields, RENEW } from "./wire.js";

// The rest of the TTL allows for clocks that run at different rates.
const TRUSTED_SHARE = 0.95;
const RENEWALS_PER_TTL = 3;

// Timers stand still while the machine sleeps, so a holder reads its clocks at least so often.
const CLOCKS_MS = 100;

export type Clocks = [monotonic: number, wall: number];

export function readClocks(): Clocks {
  return [now(), Date.now()];
}

/** The monotonic clock may stand still in a sleep, and the wall clock may be set back. So both count. */
export function msLeft(sent: Clocks, ttlMs: number): number {
  return ttlMs * TRUSTED_SHARE - Math.max(now() - sent[0], Date.now() - sent[1]);
}

export interface Grant {
  kind: "lock_lost" | "claim_lost";
  name: string;
  ttlMs: number;
  renewal: Fields;
  /** When the write that took it was first sent. */
  sent: Clocks;
  site: Site;
}

/** The holder's side of a lock or a claim. It renews itself until it is lost or stopped, and keeps the process alive. */
export class Lease {
  /** The cluster has not taken a renewal that was sent in time. */
  isUnconfirmed = false;
  /** The holder's own write may have deleted it. */
  isEnding = false;
  readonly #lost = new AbortController();
  readonly #timer = setInterval(() => this.#look(), CLOCKS_MS);
  #sent: Clocks;
  #isRenewing = false;
  #isStopped = false;
  #problem = "";

  constructor(
    private readonly session: Session,
    readonly grant: Grant,
  ) {
    this.#sent = grant.sent;
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  get isHeld(): boolean {
    const { site, ttlMs } = this.grant;
    if (site.isLeft) this.#lose("another site has become the primary");
    else if (this.session.isClosed) this.#lose("the client is closed");
    else if (msLeft(this.#sent, ttlMs) <= 0) this.#lose(this.#problem || "it was not renewed within its TTL");
    return !this.#isStopped;
  }

  /** Unlike `!isHeld`, it is false after the holder's own stop. */
  get isLost(): boolean {
    return !this.isHeld && this.signal.aborted;
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  #lose(why: string): void {
    if (this.#isStopped) return;
    this.stop();
    this.#lost.abort(new KvError(this.grant.kind, `${this.grant.name} is lost: ${why}`));
  }

  /** Leases of one TTL are due at the same moments, so that their renewals share a request. */
  #look(): void {
    const periodOf = (time: number): number => Math.floor((time * RENEWALS_PER_TTL) / this.grant.ttlMs);
    if (this.isHeld && !this.#isRenewing && periodOf(now()) > periodOf(this.#sent[0])) void this.#renew();
  }

  async #renew(): Promise<void> {
    const [sent, { renewal, ttlMs, name, site }] = [readClocks(), this.grant];
    this.#isRenewing = this.isUnconfirmed = true;
    try {
      const timeoutMs = Math.min(ttlMs / 2, this.session.timeoutMs);
      const { applied } = await this.session.call(RENEW, renewal, { timeoutMs, site });
      // A response that comes after the end confirms nothing.
      if (!this.isHeld) return;
      [this.isUnconfirmed, this.#problem] = [false, ""];
      if (applied) this.#sent = sent;
      else if (!this.isEnding) this.#lose("its key has expired or was deleted");
    } catch (error) {
      if (!this.#problem && this.isHeld) this.session.log(`the renewal of ${name} failed, retrying: ${error}`);
      this.#problem = `its renewal failed with ${error}`;
    } finally {
      this.#isRenewing = false;
    }
  }
}
