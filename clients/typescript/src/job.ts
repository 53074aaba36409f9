// The course of one attempt: the claim, the handler with its lease, and the call that records its outcome.
import { inspect } from "node:util";
import { hasKind, isOutage, KvError } from "./errors.js";
import { Lease, readClocks } from "./lease.js";
import { type Transaction, transact } from "./transaction.js";
import { Latch, now } from "./waiting.js";
import { BATCH, bytesIn, type Fields, type Message } from "./wire.js";
import type { Slot, Worker } from "./worker.js";

/** Returning completes the job, and throwing fails the attempt. */
export type Handler = (job: Job) => unknown;

/** One attempt at a job. All attempts share `id`, so pass it to other systems as an idempotency key. */
export class Job {
  readonly id: string;
  readonly attempt: number;
  readonly payload: Buffer;
  readonly traceparent?: string;
  /** Aborts when the claim is lost, at the handler's timeout, or when the time for a shutdown has passed. */
  readonly signal: AbortSignal;

  /** @internal */
  constructor(
    claimed: Message,
    private readonly course: Attempt,
  ) {
    [this.id, this.attempt, this.payload] = [claimed.id, claimed.attempt, bytesIn(claimed, "value")];
    [this.traceparent, this.signal] = [claimed.traceparent ?? undefined, course.cancellation.signal];
  }

  text(): string {
    return this.payload.toString();
  }

  json<T = unknown>(): T {
    return JSON.parse(this.text());
  }

  /**
   * Completes the job in one transaction with the function's writes, which therefore commit exactly once. The function
   * runs again after a conflict, an outage or a rejection by a quota, for as long as the claim holds.
   */
  complete<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    return this.course.complete(work);
  }
}

/** Whether the cause concerns only some keys, and may last for days. */
function isRejection(error: unknown): boolean {
  return hasKind(error, "disk_full", "corrupt");
}

export class Attempt {
  readonly cancellation = new AbortController();
  #lease?: Lease;
  #completion?: Promise<unknown>;
  #isCompleted = false;
  #isPostponed = false;

  constructor(
    private readonly worker: Worker,
    private readonly handle: string,
    private readonly slot: Slot,
  ) {}

  async run(isAlone: boolean): Promise<void> {
    const { session, settings, queue } = this.worker;
    const [sent, site] = [readClocks(), session.sites.site];
    const claimed = await session
      .call(BATCH, { op: "claim", job: this.handle, alone: isAlone })
      .catch(async (error) => {
        if (hasKind(error, "unavailable")) await this.#end("release"); // The claim may be in doubt.
        throw error;
      });
    const name = `job ${claimed.id} of ${queue}`;
    if (claimed.outcome === "dead") session.log(`${name} is a dead letter: it is malformed or has no attempt left`);
    if (claimed.outcome !== "claimed" || !site) return;
    const [ttlMs, renewal] = [settings.claimTtlMs, { op: "renew_job", job: this.handle }];
    const lease = new Lease(session, { kind: "claim_lost", name, ttlMs, renewal, sent, site });
    this.#lease = lease;
    if (!lease.isHeld || this.worker.isAborted) {
      lease.stop();
      await this.#end("release");
      return;
    }
    lease.signal.onabort = () => this.cancellation.abort(lease.signal.reason);
    const handled = new Latch();
    const handling = this.#handle(new Job(claimed, this)).finally(() => handled.set());
    const failure = (await this.#supervise(handled)) ?? (await handling);
    try {
      await this.#record(name, lease, failure);
    } finally {
      // A handler that continues after its timeout only keeps its slot.
      await handling;
    }
  }

  complete<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    const completion = this.#completeWith(work);
    this.#completion = completion;
    completion.catch(() => {}); // The attempt awaits it, if the handler does not.
    return completion;
  }

  /** Returns why the attempt has failed, if it has. */
  async #handle(job: Job): Promise<string | undefined> {
    try {
      await this.worker.handler(job);
      await this.#completion;
      return undefined;
    } catch (error) {
      return inspect(error).slice(0, 2000).toWellFormed();
    }
  }

  /** Returns a failure at the handler's timeout. A handler whose completion waits has done its work. */
  async #supervise(handled: Latch): Promise<string | undefined> {
    const [began, { handlerTimeoutMs }] = [now(), this.worker.settings];
    await handled.wait(undefined, () => {
      if (this.worker.isAborted) this.cancellation.abort(new KvError("closed", "the worker has stopped"));
      return now() > began + handlerTimeoutMs && !this.slot.isWaiting;
    });
    if (handled.isSet) return undefined;
    const failure = `the handler did not end within its timeout of ${handlerTimeoutMs} ms`;
    this.cancellation.abort(new DOMException(failure, "TimeoutError"));
    return failure;
  }

  /** A handler that returns after its signal has aborted may not have done its work. */
  async #record(name: string, lease: Lease, failure: string | undefined): Promise<void> {
    const [isCancelled, isLost] = [this.cancellation.signal.aborted, lease.signal.aborted];
    const { log } = this.worker.session;
    lease.stop();
    if (this.#isCompleted) {
      if (failure) log(`the handler failed after completing ${name}: ${failure}`);
    } else if (!failure && !isCancelled) {
      await this.#end("complete");
    } else if (this.worker.isAborted || (isLost && lease.isUnconfirmed)) {
      await this.#end("release");
    } else {
      const op = this.#isPostponed ? "postpone" : isLost ? "expire" : "fail";
      const outcome = await this.#end(op, op === "fail" ? { error: failure } : {});
      log(`an attempt at ${name} failed (${outcome}): ${failure ?? "its claim has expired"}`);
    }
  }

  /** Retries while the claim holds, so that neither an outage nor a quota fails work that is done. */
  async #completeWith<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    const [lease, { signal }] = [this.#lease as Lease, this.cancellation];
    for (let doubt: unknown; ; ) {
      try {
        lease.isEnding = true;
        const result = await transact(this.worker.session, (tx) => {
          tx.addJobOperation({ op: "complete", job: this.handle });
          return work(tx);
        });
        this.#isCompleted = true;
        lease.stop();
        return result;
      } catch (error) {
        lease.isEnding = false;
        doubt ??= hasKind(error, "in_doubt") ? error : undefined;
        this.#isPostponed = isRejection(error) && !signal.aborted && !this.slot.tryWait();
        const mayRetry = (isOutage(error) || isRejection(error) || hasKind(error, "conflict")) && !this.#isPostponed;
        if (mayRetry && !signal.aborted) await this.worker.pauseAfter(error);
        // If the job is gone now, the run that is in doubt may have completed it.
        if (!mayRetry || signal.aborted) throw doubt ?? error;
      }
    }
  }

  /** The call is safe to repeat, so an outage does not make the job run again. */
  async #end(op: string, more?: Fields): Promise<string> {
    while (true) {
      try {
        return (await this.worker.session.call(BATCH, { op, job: this.handle, ...more })).outcome;
      } catch (error) {
        if (this.worker.isAborted || hasKind(error, "invalid", "closed")) throw error;
        if (isRejection(error)) this.slot.tryWait();
        await this.worker.pauseAfter(error);
      }
    }
  }
}
