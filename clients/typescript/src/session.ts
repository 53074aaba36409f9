// Calls: shared requests, their limit, and retries that take effect once.
import { randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { KvError, rejection } from "./errors.js";
import { type Call, Exchange, OUTCOMES } from "./exchange.js";
import { type Site, type SiteOptions, Sites } from "./sites.js";
import { checkOptions, toMs } from "./values.js";
import { backOffMs, Gate, now, pause } from "./waiting.js";
import type { Fields, Message, Problem, Route } from "./wire.js";

export interface ClientOptions extends SiteOptions {
  /** How long a call is retried; 10 s by default. */
  timeoutMs?: number;
  /** Further sites, which need other credentials. The seeds of sites with the same ones go into `seeds`. */
  otherSites?: readonly SiteOptions[];
  /** Uses the one cluster of the seeds, also if it is a standby. */
  anySite?: boolean;
  /** Receives failures of background work, such as renewals and jobs; `console.warn` by default. */
  log?: (message: string) => void;
}

export interface CallOptions {
  /** Ends the call with the signal's reason, or as `in_doubt` if a write may have taken effect. */
  signal?: AbortSignal;
}

const REQUESTS_MIN = 2;
const REQUESTS_MAX = 128;

// A shared request waits so long for each one in flight. So calls to an unavailable region take few connections.
const LINGER_MS = 1;

// A shorter attempt could time out, and replace a store's definite error with doubt.
const LAST_ATTEMPT_MS = 500;

export class Session {
  isClosed = false;
  readonly timeoutMs: number;
  readonly sites: Sites;
  /** A gate for each key that a transaction commits. */
  readonly updates = new Map<string, Gate>();
  readonly log: (message: string) => void;
  readonly #requests = new Gate(REQUESTS_MAX);
  readonly #gathering = new Map<string, Exchange>();
  #halvedAt = 0;
  #clockOffsetMs = 0;

  constructor(options: ClientOptions) {
    const siteNames = ["seeds", "tls", "token", "tokenFile"];
    checkOptions(options, ...siteNames, "timeoutMs", "otherSites", "anySite", "log");
    for (const site of options.otherSites ?? []) checkOptions(site, ...siteNames);
    this.timeoutMs = toMs(options.timeoutMs ?? 10_000, "timeoutMs");
    this.sites = new Sites([options, ...(options.otherSites ?? [])], options.anySite ?? false);
    this.log = options.log ?? ((message) => console.warn(`kvstore: ${message}`));
  }

  close(): void {
    this.isClosed = true;
    this.sites.close();
  }

  /** A call without `isWrite` has to be safe to repeat. A write gets an idempotency key. */
  newCall(route: Route, body: Fields | string, options: Partial<Call> = {}): Call {
    const { raw, signal, site, waitUntil, isWrite = false, timeoutMs = this.timeoutMs } = options;
    const deadline = Math.max(now(), waitUntil ?? 0) + timeoutMs;
    const idempotency = isWrite && !route.isNeverCopied ? this.#newIdempotency() : undefined;
    const text = typeof body === "string" ? body : JSON.stringify(body);
    return { route, body: text, raw, timeoutMs, deadline, signal, isWrite, idempotency, waitUntil, site };
  }

  call(route: Route, body: Fields | string, options?: Partial<Call>): Promise<Message> {
    return this.run(this.newCall(route, body, options));
  }

  /** Returns the result. That is a problem after a conflict, a failed condition, or a lock that is held. */
  async run(call: Call): Promise<Message> {
    const isOver = (): boolean => this.isClosed || call.signal?.aborted === true || now() >= call.deadline;
    let [site, token, count] = [this.sites.site, "", 0];
    while (!isOver()) {
      // A write in doubt keeps its site and its token: elsewhere, or as another user, it would be applied again.
      if (!call.isInDoubt || !site) {
        site = this.sites.site && !this.sites.refusal ? this.sites.site : await this.#waitForSite(call, isOver);
        if (!site) break;
        if (call.site?.isLeft) throw new KvError("conflict", "another site has become the primary");
        token = site.current.seed.identity.token();
      }
      const result = await this.#submit(call, site, token);
      const { problem } = result;
      if (problem?.kind === "wrong_value") throw rejection(problem.kind, problem.detail);
      if (!problem || OUTCOMES.includes(problem.kind)) return result;
      if (isOver() || !this.#prepareRetry(call, problem, site, token)) break;
      const pauseMs = (problem.retry_after_ms ?? 0) + backOffMs(++count);
      const isLast = problem.status && call.deadline - now() - pauseMs < Math.min(LAST_ATTEMPT_MS, call.timeoutMs / 8);
      await pause(isLast ? call.timeoutMs : pauseMs, isOver);
    }
    const reasons = [...(call.reasons ?? [])].map(([seed, why]) => `${seed}: ${why}`).join("; ");
    const cause = call.signal?.reason;
    if (call.isInDoubt) throw new KvError("in_doubt", `the write may have taken effect: ${reasons}`, { cause });
    call.signal?.throwIfAborted();
    if (this.isClosed) throw new KvError("closed", "the client is closed");
    const why = reasons || this.sites.whyNoSite;
    throw new KvError("unavailable", `no store served the request within ${call.timeoutMs} ms: ${why}`);
  }

  async #waitForSite(call: Call, isOver: () => boolean): Promise<Site | undefined> {
    while (!isOver()) {
      await this.sites.survey().wait(call.timeoutMs, isOver);
      if (this.sites.refusal) throw this.sites.refusal;
      if (this.sites.site) return this.sites.site;
      await pause(100, isOver);
    }
    return undefined;
  }

  /** False = the write stays in doubt. It throws a store's final rejection. */
  #prepareRetry(call: Call, problem: Problem, site: Site, token: string): boolean {
    const isNotPrimary = problem.site === "not_primary";
    if (problem.retry === "elsewhere" && call.store) {
      site.movePast(call.store);
      this.sites.survey();
    }
    if (call.isInDoubt) return problem.retry !== "never" && !isNotPrimary && call.idempotency !== undefined;
    if (problem.kind === "first_sent") {
      this.#clockOffsetMs = Number(problem.cluster_unix_ms) - Date.now();
      call.idempotency = this.#newIdempotency();
    } else if (problem.retry === "never" || (isNotPrimary && this.sites.anySite)) {
      const kind = problem.site ? "read_only" : problem.kind;
      const error = rejection(kind, problem.detail);
      if (error.kind !== "denied" || site.current.seed.identity.token(0) === token) throw error;
    }
    return true;
  }

  #submit(call: Call, site: Site, token: string): Promise<Message> {
    const subject = call.route.isShared ? `${call.route.target} ${site.id} ${token}` : "";
    const gathering = this.#gathering.get(subject);
    if (gathering?.hasRoomFor(call)) return gathering.join(call);
    gathering?.gathered.set();
    const exchange = new Exchange(call, site, Exchange.headersOf(site, token, this.sites.anySite), () => this.isClosed);
    if (subject) this.#gathering.set(subject, exchange);
    const outcome = exchange.join(call);
    void this.#send(exchange, call, subject);
    return outcome;
  }

  async #send(exchange: Exchange, { route, deadline }: Call, subject: string): Promise<void> {
    const requests = this.#requests;
    if (subject) {
      await exchange.gathered.wait(LINGER_MS * (route.isUrgent ? Math.min(requests.count, 1) : requests.count));
      await setImmediate();
    }
    const turn = route.isLasting ? undefined : requests.enter(deadline, route.isUrgent);
    await turn?.entered.wait(undefined, () => exchange.isEmpty);
    if (this.#gathering.get(subject) === exchange) this.#gathering.delete(subject);
    const began = now();
    await exchange.run();
    if (!turn) return;
    // Rejections cost a store time too. So its pushback halves the requests, once for all that were in flight.
    if (!exchange.wasLimited) {
      requests.limit = Math.min(requests.limit + 1 / requests.limit, REQUESTS_MAX);
    } else if (began > this.#halvedAt) {
      requests.limit = Math.max(Math.min(requests.limit, requests.count) / 2, REQUESTS_MIN);
      this.#halvedAt = now();
    }
    turn.leave();
    for (const waiting of this.#gathering.values()) waiting.gathered.set();
  }

  #newIdempotency(): Call["idempotency"] {
    return { key: randomUUID(), firstSent: Date.now() + this.#clockOffsetMs };
  }
}
