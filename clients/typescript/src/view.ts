import { ensure } from "./errors.js";
import type { CallOptions, Session } from "./session.js";
import {
  type Data,
  type Entry,
  type Keys,
  keysFields,
  Range,
  rangeFields,
  toEntry,
  toKeys,
  toRange,
} from "./values.js";
import { bytesIn, type Fields } from "./wire.js";

// Stores end a view after 20 s without a word.
const KEEP_MS = 5000;

/** A snapshot read of a range. A watch that is given `cursor` delivers the changes after it. */
export class View implements AsyncDisposable {
  readonly #timer = setInterval(() => this.#tell("keep", KEEP_MS), KEEP_MS).unref();
  #isClosed = false;

  /** @internal */
  constructor(
    private readonly session: Session,
    private readonly handle: string,
    readonly cursor: string,
  ) {}

  async get(key: Data, options?: CallOptions): Promise<Entry | undefined> {
    return (await this.multiGet([key], options))[0];
  }

  async multiGet(keys: readonly Data[], options: CallOptions = {}): Promise<(Entry | undefined)[]> {
    const [wanted, found] = [toKeys(keys), new Map<string, Entry>()];
    for (let left = wanted.toSorted(Buffer.compare); left.length > 0; ) {
      const fields = keysFields(left, 0);
      const { rows, next } = await this.#read(fields, options);
      for (const row of rows) found.set(row.key.toString("latin1"), row);
      left = next ? left.filter((key) => key.compare(next) >= 0) : left.slice(fields.keys.length);
    }
    return wanted.map((key) => found.get(key.toString("latin1")));
  }

  async *scan(keys: Keys = Range.all(), options: CallOptions = {}): AsyncGenerator<Entry> {
    for (let left: Range | undefined = toRange(keys); left; ) {
      const { rows, next } = await this.#read(rangeFields(left), options);
      yield* rows;
      left = next && Range.between(next, left.end);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    await this.#tell("close", 1000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #read(fields: Fields, { signal }: CallOptions): Promise<{ rows: Entry[]; next?: Buffer }> {
    ensure(!this.#isClosed, "the view is closed");
    const page = await this.session.call({ target: "/v1/views/read?" }, { view: this.handle, ...fields }, { signal });
    const rows = page.rows.flatMap((row) => (row ? toEntry(row) : []));
    return { rows, next: "next" in page ? bytesIn(page, "next") : undefined };
  }

  /** If it fails, the view expires by itself, and its next read says so. */
  async #tell(what: string, timeoutMs: number): Promise<void> {
    if (this.session.isClosed) clearInterval(this.#timer);
    const route = { target: `/v1/views/${what}?`, isUrgent: true };
    await this.session.call(route, { view: this.handle }, { timeoutMs }).catch(() => {});
  }
}
