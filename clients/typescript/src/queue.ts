import { randomBytes } from "node:crypto";
import type { CallOptions } from "./session.js";
import { checkOptions, type Data, toMs, toText, valueFields } from "./values.js";
import type { Fields } from "./wire.js";

export interface EnqueueOptions extends CallOptions {
  delayMs?: number;
  /** The handler finds it in its job. */
  traceparent?: string;
}

export function newJob(queue: string, payload: Data, options: EnqueueOptions): Fields & { id: string } {
  checkOptions(options, "delayMs", "traceparent", "signal");
  const id = Date.now().toString(16).padStart(12, "0") + randomBytes(10).toString("hex");
  // The id's time is rounded down.
  const delayMs = options.delayMs ? toMs(options.delayMs, "delayMs", 0) + 1 : 0;
  const traceparent = options.traceparent && toText(options.traceparent);
  return { op: "enqueue", queue: toText(queue), id, delay_ms: delayMs, traceparent, ...valueFields(payload) };
}
