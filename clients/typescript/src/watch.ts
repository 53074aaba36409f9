import { hasKind } from "./errors.js";
import type { CallOptions, Session } from "./session.js";
import { nextLine } from "./stream.js";
import { checkOptions, type Keys, toEntry, toRange } from "./values.js";
import { backOffMs, LOOK_MS, pause } from "./waiting.js";
import { bytesIn, type Message, toForm, WATCH } from "./wire.js";

export interface WatchOptions extends CallOptions {
  /** Resumes after the batch that had it, in any process and client. */
  cursor?: string;
  /** Leaves the existing rows out. Every write that begins after the first batch with `isCurrent` is delivered. */
  fromNow?: boolean;
  keysOnly?: boolean;
}

/** After `range_deleted` or `reset`, drop the keys from `key` to before `end`. An empty end is open. */
export interface Change {
  kind: "put" | "delete" | "range_deleted" | "reset";
  key: Buffer;
  value: Buffer;
  revision: bigint;
  end: Buffer;
}

/** Changes to apply in order. */
export interface Batch {
  changes: Change[];
  cursor: string;
  isCurrent: boolean;
  isFolded: boolean;
}

/** With a cursor, given or received, it waits through outages. Without one it fails after the client's timeout. */
export async function* watch(session: Session, keys: Keys, options: WatchOptions): AsyncGenerator<Batch> {
  checkOptions(options, "cursor", "fromNow", "keysOnly", "signal");
  const { start, end } = toRange(keys);
  const { signal } = options;
  const isOver = (): boolean => session.isClosed || signal?.aborted === true;
  let [cursor, hasWarned] = [options.cursor, false];
  while (!isOver()) {
    const form = toForm({ start, end, cursor, from_now: options.fromNow, keys_only: options.keysOnly });
    const call = session.newCall(WATCH, form, { signal });
    let message: Message | undefined = await session.run(call).catch((error) => {
      if (isOver()) return undefined;
      if (!cursor || !hasKind(error, "unavailable")) throw error;
      if (!hasWarned) session.log(`no store serves a watch, retrying: ${error.message}`);
      hasWarned = true;
      return undefined;
    });
    const [{ stream, store }, site] = [call, session.sites.site];
    if (!stream || !store || !site) continue;
    // A caller that is slow to take a batch must not keep the stream of a closed client open.
    const isLeft = (): boolean => isOver() || site.isLeft;
    const timer = setInterval(() => isLeft() && stream.close(), 5 * LOOK_MS).unref();
    try {
      for (hasWarned = false; message && !isOver(); message = await nextLine(stream, isLeft)) {
        cursor = message.cursor;
        const changes = message.changes.map((one) => ({ ...toEntry(one), kind: one.kind, end: bytesIn(one, "end") }));
        yield { changes, cursor, isCurrent: message.is_current, isFolded: message.is_folded };
      }
    } finally {
      clearInterval(timer);
      stream.close();
    }
    if (isOver()) return;
    store.dropIdleConnections();
    site.movePast(store);
    await pause(backOffMs(5), isOver);
  }
}
