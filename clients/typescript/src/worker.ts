// The slots of one worker, and its shutdown. It asks its store for as many jobs as it has free slots.
import { ensure, hasKind } from "./errors.js";
import { Attempt, type Handler } from "./job.js";
import type { Session } from "./session.js";
import { checkOptions, toMs, toText } from "./values.js";
import { Latch, now, pause } from "./waiting.js";
import type { Message } from "./wire.js";

/** The guide to queues has the meaning and the limits of each. */
export interface WorkerOptions {
  /** Stops the worker gracefully. */
  signal?: AbortSignal;
  concurrency?: number;
  attemptsMax?: number;
  retryDelayMs?: number;
  retryDelayMaxMs?: number;
  claimTtlMs?: number;
  handlerTimeoutMs?: number;
  shutdownTimeoutMs?: number;
}

/** Where an attempt runs. A job whose last write is rejected waits outside its slot, so that others can run. */
export interface Slot {
  isWaiting: boolean;
  /** False = too many jobs of the worker wait already. */
  tryWait(): boolean;
}

const OPTIONS = [
  "signal",
  "concurrency",
  "attemptsMax",
  "retryDelayMs",
  "retryDelayMaxMs",
  "claimTtlMs",
  "handlerTimeoutMs",
  "shutdownTimeoutMs",
];

const POLL_MS = 10_000;
const WAITING_MAX = 100;
const LOG_MS = 60_000;

// A job that has waited so long for the others runs beside them.
const ALONE_WAIT_MS = 60_000;

/** The jobs of one client, over all its queues. One that may kill the process runs alone, so the crash is its own. */
export class Crowd {
  readonly #running = new Set<Slot>();
  #closedBy?: Slot;

  /** Returns whether the job is alone. */
  async enter(slot: Slot, wantsAlone: boolean, isStopped: () => boolean): Promise<boolean> {
    while (this.#closedBy && !isStopped()) await pause(ALONE_WAIT_MS, () => !this.#closedBy || isStopped());
    this.#running.add(slot);
    if (!wantsAlone || isStopped()) return false;
    this.#closedBy = slot;
    await pause(ALONE_WAIT_MS, () => this.#running.size === 1 || isStopped());
    if (this.#running.size > 1) this.#closedBy = undefined;
    return this.#closedBy === slot;
  }

  leave(slot: Slot): void {
    this.#running.delete(slot);
    if (this.#closedBy === slot) this.#closedBy = undefined;
  }
}

export class Worker {
  /** The time for a shutdown has passed. */
  isAborted = false;
  readonly settings: { claimTtlMs: number; handlerTimeoutMs: number };
  readonly #running = new Set<Promise<void>>();
  readonly #taken = new Set<Slot>();
  readonly #waiting = new Set<Slot>();
  #freed = new Latch();
  #nextLog = 0;

  constructor(
    readonly session: Session,
    private readonly crowd: Crowd,
    readonly queue: string,
    readonly handler: Handler,
    private readonly options: WorkerOptions,
  ) {
    checkOptions(options, ...OPTIONS);
    const { claimTtlMs = 30_000, handlerTimeoutMs: ms } = options;
    ensure(typeof handler === "function", "a handler is a function");
    this.settings = {
      claimTtlMs: toMs(claimTtlMs, "claimTtlMs", 1000),
      handlerTimeoutMs: ms === undefined ? Number.POSITIVE_INFINITY : toMs(ms, "handlerTimeoutMs"),
    };
  }

  readonly #isStopped = (): boolean => this.isAborted || this.session.isClosed || this.options.signal?.aborted === true;

  async run(): Promise<void> {
    const { concurrency = 16, shutdownTimeoutMs = 20_000 } = this.options;
    ensure(Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= 1024, "concurrency is from 1 to 1,024");
    const shutdownMs = toMs(shutdownTimeoutMs, "shutdownTimeoutMs", 0);
    try {
      while (!this.#isStopped()) {
        this.#freed = new Latch();
        if (this.#taken.size >= concurrency) await this.#freed.wait(undefined, this.#isStopped);
        for (const offer of await this.#poll(concurrency - this.#taken.size)) {
          const running = this.#runInSlot(offer).finally(() => this.#running.delete(running));
          this.#running.add(running);
        }
      }
      await pause(shutdownMs, () => this.#running.size === 0);
    } finally {
      this.isAborted = true;
      await Promise.all(this.#running);
    }
  }

  /** Spaces and logs the retries while the cluster is unavailable, read-only or denies the worker. */
  async pauseAfter(cause: unknown): Promise<void> {
    if (now() >= this.#nextLog) {
      this.#nextLog = now() + LOG_MS;
      this.session.log(`the worker of ${this.queue} is degraded, and will try again: ${cause}`);
    }
    await pause(500 + 500 * Math.random(), () => this.isAborted);
  }

  async #poll(count: number): Promise<Message["offers"]> {
    const { signal, attemptsMax, retryDelayMs, retryDelayMaxMs } = this.options;
    const retries = { attempts_max: attemptsMax, retry_delay_ms: retryDelayMs, retry_delay_max_ms: retryDelayMaxMs };
    const body = { queue: toText(this.queue), count, claim_ttl_ms: this.settings.claimTtlMs, ...retries };
    try {
      const route = { target: "/v1/jobs?", isLasting: true };
      return (await this.session.call(route, body, { waitUntil: now() + POLL_MS, signal })).offers;
    } catch (error) {
      if (hasKind(error, "invalid")) throw error;
      if (!this.#isStopped()) await this.pauseAfter(error);
      return [];
    }
  }

  async #runInSlot({ job, alone }: Message["offers"][number]): Promise<void> {
    const leave = (): void => {
      this.#taken.delete(slot);
      this.crowd.leave(slot);
      this.#freed.set();
    };
    const slot: Slot = {
      isWaiting: false,
      tryWait: () => {
        if (this.#taken.has(slot) && this.#waiting.size < WAITING_MAX) {
          slot.isWaiting = true;
          this.#waiting.add(slot);
          leave();
        }
        return slot.isWaiting;
      },
    };
    this.#taken.add(slot);
    try {
      const isAlone = await this.crowd.enter(slot, alone, this.#isStopped);
      if (!this.#isStopped()) await new Attempt(this, job, slot).run(isAlone);
    } catch (error) {
      await this.pauseAfter(error);
    } finally {
      this.#waiting.delete(slot);
      leave();
    }
  }
}
