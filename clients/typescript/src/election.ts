import { hasKind, isOutage, KvError } from "./errors.js";
import { Holder, type Lock, type LockOptions, OUTAGE_MS } from "./lock.js";
import type { Session } from "./session.js";
import type { Data } from "./values.js";
import { pause } from "./waiting.js";

/** Runs the function under a fair lock. It runs again if it has lost the lock or met an outage. */
export async function lead(
  session: Session,
  name: Data,
  work: (lock: Lock, signal: AbortSignal) => unknown,
  options: LockOptions,
): Promise<void> {
  const stop = options.signal ?? new AbortController().signal;
  while (!stop.aborted) {
    let lock: Lock | undefined;
    try {
      lock = await new Holder(session, name, { ...options, fair: true, waitMs: undefined }).acquire();
      await work(lock, AbortSignal.any([lock.signal, stop]));
      if (!lock.lease.isLost) return;
    } catch (error) {
      if (stop.aborted) return;
      if (session.isClosed) throw new KvError("closed", "the client is closed", { cause: error });
      if (!isOutage(error) && !hasKind(error, "lock_lost") && !lock?.lease.isLost) throw error;
      session.log(`the election '${name}' begins again: ${error}`);
    } finally {
      await lock?.release();
    }
    await pause(OUTAGE_MS, () => stop.aborted || session.isClosed);
  }
}
