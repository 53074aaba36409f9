import { ensure } from "./errors.js";
import { multiGet, scan } from "./scan.js";
import type { CallOptions, Session } from "./session.js";
import { type Data, type Entry, type Keys, Range } from "./values.js";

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
    this.#checkOpen();
    return multiGet(this.session, keys, { view: this.handle }, options);
  }

  async *scan(keys: Keys = Range.all(), { signal }: CallOptions = {}): AsyncGenerator<Entry> {
    this.#checkOpen();
    for await (const page of scan(this.session, keys, { signal }, { view: this.handle })) {
      yield* page.rows;
      if (page.token) this.#checkOpen();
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

  #checkOpen(): void {
    ensure(!this.#isClosed, "the view is closed");
  }

  /** If it fails, the view expires by itself, and its next read says so. */
  async #tell(what: string, timeoutMs: number): Promise<void> {
    if (this.session.isClosed) clearInterval(this.#timer);
    const route = { target: `/v1/views/${what}?`, isUrgent: true };
    await this.session.call(route, { view: this.handle }, { timeoutMs }).catch(() => {});
  }
}
