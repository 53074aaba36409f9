import { Connection, type Store } from "./connection.js";
import { authorization, type Site } from "./sites.js";
import { Latch, LOOK_MS, now } from "./waiting.js";
import { localProblem, type Message, type Problem, type Route, WATCH } from "./wire.js";

export const SILENCE_MS = 2500;

// A copy asks for heartbeats. So if it is silent too, a load balancer has given it to the same frozen store.
const COPY_SILENCE_MS = 500;
const ATTEMPTS_MAX = 8;
const CALLS_MAX = 64;
const SHARED_BYTES_MAX = 128 << 10;

/** These problems are the result of a call, and no failure of its attempt. */
export const OUTCOMES = ["conflict", "condition_failed", "locked", "wrong_value"];

export interface Call {
  route: Route;
  body: string;
  /** The value of a call of a batch, which follows the batch's JSON. */
  raw?: Buffer;
  timeoutMs: number;
  deadline: number;
  signal?: AbortSignal;
  isWrite: boolean;
  idempotency?: { key: string; firstSent: number };
  /** Of a long poll. */
  waitUntil?: number;
  /** If it is given, no other site may serve the call. */
  site?: Site;
  isInDoubt?: boolean;
  /** The last failure at each seed. */
  reasons?: Map<string, string>;
  /** Of the outcome. */
  store?: Store;
  /** Of a stream, after its first line. */
  stream?: Connection;
}

interface Attempt {
  store: Store;
  connection: Connection;
  pending: Set<Call>;
  firstSilenceMs: number;
}

/** One request, with the copies that its silence causes. It may carry the calls of many callers. */
export class Exchange {
  readonly gathered = new Latch();
  wasLimited = false;
  readonly #open = new Map<Call, (outcome: Message) => void>();
  readonly #timer = setInterval(() => this.#look(), LOOK_MS);
  #attempts: Attempt[] = [];
  #byteCount = 0;
  #lastStore?: Store;
  #copyAt = 0;
  #finish?: () => void;

  constructor(
    private readonly first: Call,
    private readonly site: Site,
    private readonly headers: Record<string, string>,
    private readonly isClosed: () => boolean,
  ) {}

  static headersOf(site: Site, token: string, anySite: boolean): Record<string, string> {
    return { "Kv-Cluster": site.id, ...authorization(token), ...(anySite && { "Kv-Any-Site": "true" }) };
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  hasRoomFor(call: Call): boolean {
    return !this.isEmpty && this.#open.size < CALLS_MAX && this.#byteCount + byteCountOf(call) <= SHARED_BYTES_MAX;
  }

  join(call: Call): Promise<Message> {
    const outcome = new Promise<Message>((resolve) => this.#open.set(call, resolve));
    this.#byteCount += byteCountOf(call);
    if (!this.hasRoomFor(call)) this.gathered.set();
    return outcome;
  }

  /** Returns when all calls have an outcome. */
  async run(): Promise<void> {
    this.#endOverdue();
    if (this.isEmpty) return;
    await new Promise<void>((resolve) => {
      this.#finish = resolve;
      this.#start(this.site.current);
    });
  }

  /** Silence never ends an attempt. A copy follows when all attempts are silent. */
  #look(): void {
    this.#endOverdue();
    const isSilent = ({ connection, firstSilenceMs }: Attempt): boolean =>
      now() > connection.movedAt + (connection.hasReceived ? this.#silenceMs : firstSilenceMs);
    if (this.isEmpty || !this.#lastStore || this.first.route.isNeverCopied) return;
    if (now() < this.#copyAt || !this.#attempts.every(isSilent)) return;
    this.#lastStore.dropIdleConnections();
    const dropped = this.#attempts.length === ATTEMPTS_MAX && this.#attempts[1];
    if (dropped) this.#break(dropped, localProblem("in_doubt", "no response in time"));
    this.#start(this.site.after(this.#lastStore));
  }

  get #silenceMs(): number {
    return Math.min(SILENCE_MS, this.first.timeoutMs / 2);
  }

  #endOverdue(): void {
    for (const call of this.#open.keys()) {
      const hasMoved = this.site.isLeft && (call.route.isLasting || !call.isWrite);
      if (now() < call.deadline && !call.signal?.aborted && !hasMoved && !this.isClosed()) continue;
      const sent = this.#attempts.find((attempt) => attempt.pending.has(call));
      const why = sent ? "no response in time" : "it waited behind others: the cluster or the network is overloaded";
      call.isInDoubt ||= call.isWrite && sent !== undefined;
      call.reasons = new Map([[sent?.store.seed.text ?? "this client", why], ...(call.reasons ?? [])]);
      this.#end(call, { problem: localProblem("unavailable", why) } as Message, sent?.store);
    }
  }

  #start(store: Store): void {
    const [{ route, waitUntil, idempotency }, calls] = [this.first, [...this.#open.keys()]];
    const isCopy = this.#attempts.length > 0;
    const headers = { ...this.headers };
    if (isCopy || route.isLasting || route.hasHeartbeats) headers["Kv-Heartbeat-Ms"] = "1000";
    if (idempotency && !route.isShared) {
      Object.assign(headers, { "Idempotency-Key": idempotency.key, "Kv-First-Sent": `${idempotency.firstSent}` });
    }
    // The store gives up a little earlier, so that the caller learns the reason.
    const limitMs = waitUntil === undefined ? 60_000 : this.#silenceMs;
    const leftMs = Math.min(Math.max(...calls.map((call) => call.deadline)) - now(), limitMs);
    const wait = waitUntil === undefined ? "" : `&wait_ms=${Math.max(0, Math.ceil(waitUntil - now()))}`;
    const query = route === WATCH ? "" : `timeout_ms=${Math.max(1, Math.floor(leftMs - Math.min(leftMs / 10, 250)))}`;
    const body = route.isShared ? sharedBody(calls) : Buffer.from(this.first.body);
    const connection = new Connection(store, route.method ?? "POST", route.target + query + wait, headers, body);
    const isQuick = isCopy && body.length < SHARED_BYTES_MAX;
    const firstSilenceMs = isQuick ? Math.min(this.#silenceMs, COPY_SILENCE_MS) : this.#silenceMs;
    const attempt = { store, connection, pending: new Set(calls), firstSilenceMs };
    this.#attempts.push(attempt);
    this.#lastStore = store;
    this.#copyAt = now() + firstSilenceMs;
    void this.#read(attempt, calls);
  }

  async #read(attempt: Attempt, calls: Call[]): Promise<void> {
    const { connection, pending, store } = attempt;
    try {
      while (pending.size > 0) {
        const { value: message } = await connection.messages.next();
        if (!message) throw new Error("the response has ended early");
        const concerned = message.index === undefined ? [...pending] : calls.slice(message.index, message.index + 1);
        for (const call of concerned) pending.delete(call);
        if (message.problem && !OUTCOMES.includes(message.problem.kind)) {
          this.#fail(concerned, message.problem, store);
        } else if (concerned[0] && this.#open.has(concerned[0])) {
          if (this.site.current === this.#attempts[0]?.store) this.site.current = store;
          concerned[0].stream = this.first.route.isStream ? connection : undefined;
          this.#end(concerned[0], message, store);
        }
      }
      this.#attempts = this.#attempts.filter((one) => one !== attempt);
      if (this.first.stream !== connection) await connection.finish(SILENCE_MS);
    } catch (error) {
      this.#break(attempt, localProblem(connection.hasSent ? "in_doubt" : "unavailable", (error as Error).message));
    }
  }

  #break(attempt: Attempt, problem: Problem): void {
    this.#attempts = this.#attempts.filter((one) => one !== attempt);
    attempt.connection.close();
    this.#fail([...attempt.pending], problem, attempt.store);
  }

  /** While another attempt may succeed, a failure does not count. */
  #fail(calls: Call[], problem: Problem, store: Store): void {
    // A document without these fields is not a store's.
    if (!problem.kind || !problem.retry) problem = localProblem("in_doubt", JSON.stringify(problem));
    this.wasLimited ||= problem.kind === "limited";
    for (const call of calls.filter((one) => this.#open.has(one))) {
      call.isInDoubt ||= call.isWrite && problem.kind === "in_doubt";
      call.reasons = (call.reasons ?? new Map()).set(store.seed.text, problem.detail);
      const isFinal = problem.retry === "never" && !call.isWrite;
      if (isFinal || !this.#attempts.some((one) => one.pending.has(call)))
        this.#end(call, { problem } as Message, store);
    }
  }

  #end(call: Call, outcome: Message, store: Store | undefined): void {
    call.store = store;
    this.#open.get(call)?.(outcome);
    this.#open.delete(call);
    if (!this.isEmpty) return;
    clearInterval(this.#timer);
    for (const { pending, connection } of this.#attempts) {
      if (pending.size > 0) connection.close();
    }
    this.#finish?.();
  }
}

function byteCountOf({ body, raw }: Call): number {
  return body.length + (raw?.length ?? 0);
}

function sharedBody(calls: Call[]): Buffer {
  const line = Buffer.from(`{"calls":[${calls.map(withIdempotency)}]}\n`);
  const values = calls.flatMap((call) => call.raw ?? []);
  return values.length ? Buffer.concat([line, ...values]) : line;
}

function withIdempotency({ body, idempotency }: Call): string {
  if (!idempotency) return body;
  return `${body.slice(0, -1)},"idempotency_key":"${idempotency.key}","first_sent":${idempotency.firstSent}}`;
}
