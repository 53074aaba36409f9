import type { Connection } from "./connection.js";
import { SILENCE_MS } from "./exchange.js";
import { LOOK_MS, now } from "./waiting.js";
import type { Message } from "./wire.js";

/** Returns the next line of a stream; undefined = the stream has ended, failed or become silent, or `isOver` holds. */
export async function nextLine(stream: Connection, isOver: () => boolean): Promise<Message | undefined> {
  if (isOver()) return undefined;
  stream.movedAt = now();
  const isDead = (): boolean => isOver() || now() > stream.movedAt + SILENCE_MS;
  const timer = setInterval(() => isDead() && stream.close(), 5 * LOOK_MS).unref();
  const line = await stream.messages.next().catch(() => undefined);
  clearInterval(timer);
  return line?.value?.problem || isOver() ? undefined : line?.value;
}
