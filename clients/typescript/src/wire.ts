// The messages of docs/reference/library-protocol.md.

export type Fields = Record<string, unknown>;

/** Why an attempt has failed. Only a store's has a `status`. */
export interface Problem {
  kind: string;
  detail: string;
  retry: "here" | "elsewhere" | "never";
  status?: number;
  site?: string;
  retry_after_ms?: number;
  cluster_unix_ms?: number;
  turn?: string;
  ticket?: string;
  failed?: Row[];
}

/** It has bytes too, which `bytesIn` reads. */
export interface Row {
  revision_string: string;
  ttl_ms?: number;
}

export interface Report {
  id: string;
  not_ready: string | null;
  site?: { is_primary: boolean; why_not_primary: string | null; term: string; partners: string[] };
}

/** One line of a response. It has the fields of its route, or a problem. */
export interface Message extends Row, Report {
  problem?: Problem;
  index?: number;
  /** In a packed response, so many bytes follow the line. They become `bytes`. */
  raw?: number;
  bytes: Buffer;
  applied: boolean;
  number?: string;
  row: Row | null;
  previous?: Row | null;
  rows: (Row | null)[];
  ranges: [{ rows: Row[] }];
  count: number;
  continuation: string | null;
  next?: string;
  proof: string;
  turn: string | null;
  view: string;
  cursor: string;
  changes: (Row & { kind: "put" | "delete" | "range_deleted" | "reset" })[];
  is_current: boolean;
  is_folded: boolean;
  token_string: string;
  offers: { job: string; alone: boolean }[];
  outcome: string;
  attempt: number;
  traceparent: string | null;
}

export interface Route {
  target: string;
  method?: string;
  /** It carries the independent calls of many callers. */
  isShared?: boolean;
  /** It keeps or ends work that has begun, and does not wait for the limit of requests. */
  isUrgent?: boolean;
  /** A long poll or a watch. */
  isLasting?: boolean;
  /** It may wait long at a healthy store, which must not look silent. */
  hasHeartbeats?: boolean;
  isNeverCopied?: boolean;
  /** Its caller reads the lines after the first by itself. */
  isStream?: boolean;
}

export const BATCH: Route = { target: "/v1/batch?packed&", isShared: true };
export const RENEW: Route = { target: "/v1/renew?", isShared: true, isUrgent: true };
export const WATCH: Route = { target: "/v1/watch?", isLasting: true, isStream: true };

export function localProblem(kind: string, detail: string): Problem {
  return { kind, detail, retry: "elsewhere" };
}

export function bytesIn(message: object, name: string): Buffer {
  const fields = message as Record<string, string | undefined>;
  return Buffer.from(fields[name] ?? "", fields[`${name}_encoding`] ? "base64" : "utf8");
}

/** A flag that is false is left out. */
export function toForm(fields: Record<string, Buffer | string | number | boolean | undefined>): string {
  const encode = (value: Buffer | string | number | true): string =>
    Buffer.isBuffer(value) ? value.toString("hex").replace(/../g, "%$&") : encodeURIComponent(value);
  return Object.entries(fields)
    .flatMap(([name, value]) => (value === undefined || value === false ? [] : `${name}=${encode(value)}`))
    .join("&");
}
