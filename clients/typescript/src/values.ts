import { inspect } from "node:util";
import { ensure, KvError } from "./errors.js";
import { bytesIn, type Fields, type Row } from "./wire.js";

/** A key or value. Text is stored as UTF-8. */
export type Data = string | Uint8Array;

/** A prefix, or a range. */
export type Keys = Data | Range;

export interface PutOptions {
  ttlMs?: number;
  /** An existing key keeps its TTL, and only a new one gets `ttlMs`. */
  keepTtl?: boolean;
}

/** A key with its value. `ttlMs` is the time that it has left, if it expires. */
export class Entry {
  constructor(
    readonly key: Buffer,
    readonly value: Buffer,
    readonly revision: bigint,
    readonly ttlMs?: number,
  ) {}

  text(): string {
    return this.value.toString();
  }

  json<T = unknown>(): T {
    return JSON.parse(this.text());
  }
}

/** The keys from `start` to before `end`. An empty end is open. */
export class Range {
  private constructor(
    readonly start: Buffer,
    readonly end: Buffer,
    /** Whether a bound that was given is empty. A range delete rejects that. */
    readonly hasEmptyBound: boolean,
  ) {}

  static all(): Range {
    return new Range(toBytes(""), toBytes(""), false);
  }

  static prefix(prefix: Data): Range {
    const start = Buffer.from(toBytes(prefix));
    const last = start.findLastIndex((byte) => byte !== 0xff);
    const end = Buffer.from(start.subarray(0, last + 1).map((byte, index) => (index === last ? byte + 1 : byte)));
    return new Range(start, end, start.length === 0);
  }

  static between(start: Data, end: Data): Range {
    return new Range(Buffer.from(toBytes(start)), Buffer.from(toBytes(end)), !start.length || !end.length);
  }

  static startingAt(start: Data): Range {
    return new Range(Buffer.from(toBytes(start)), toBytes(""), !start.length);
  }

  static before(end: Data): Range {
    return new Range(toBytes(""), Buffer.from(toBytes(end)), !end.length);
  }

  contains(key: Data): boolean {
    return this.start.compare(toBytes(key)) <= 0 && (!this.end.length || this.end.compare(toBytes(key)) > 0);
  }
}

/** In plain JavaScript, a misspelled option must not leave a key without its TTL, or a connection without TLS. */
export function checkOptions(options: object, ...names: string[]): void {
  ensure(typeof options === "object", `options are an object with ${names.join(", ")}`);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined) throw new KvError("invalid", `the option '${unknown}' is not one of ${names.join(", ")}`);
}

export function toRange(keys: Keys): Range {
  return keys instanceof Range ? keys : Range.prefix(keys);
}

/** It shares the memory of an array. */
export function toBytes(data: Data): Buffer {
  if (data instanceof Uint8Array) return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  return Buffer.from(toText(data));
}

export function toText(text: string): string {
  ensure(
    typeof text === "string",
    `keys, values and names are text or bytes, not ${text === null ? null : typeof text}`,
  );
  ensure(text.isWellFormed(), "the text has half of a surrogate pair, and so no UTF-8 form");
  return text;
}

export function toJson(document: unknown): string {
  const json: string | undefined = JSON.stringify(document);
  ensure(json, `${typeof document} has no JSON form`);
  return json;
}

export function toDigits(number: number | bigint): string {
  ensure(
    typeof number === "bigint" || Number.isSafeInteger(number),
    `${number} is neither a safe integer nor a bigint`,
  );
  return `${number}`;
}

export function toMs(ms: number, name: string, least = 1): number {
  ensure(
    Number.isFinite(ms) && ms >= least,
    `${name} is a number of milliseconds from ${least} on, not ${inspect(ms)}`,
  );
  return Math.ceil(ms);
}

export function base64(data: Data): string {
  return (Buffer.isBuffer(data) ? data : toBytes(data)).toString("base64");
}

export function operation(op: string, key: Data, more?: Fields): Fields {
  return { op, key: base64(key), key_encoding: "base64", ...more };
}

export function valueFields(value: Data, options?: PutOptions): Fields {
  return { value: base64(value), value_encoding: "base64", ...putFields(options) };
}

export function putFields(options: PutOptions = {}): Fields {
  checkOptions(options, "ttlMs", "keepTtl", "signal");
  return { ttl_ms: ttlField(options.ttlMs), keep_ttl: options.keepTtl };
}

export function ttlField(ttlMs: number | undefined): number | undefined {
  return ttlMs === undefined ? undefined : toMs(ttlMs, "ttlMs");
}

export function rangeFields({ start, end }: Range): Fields {
  return { start: base64(start), start_encoding: "base64", end: base64(end), end_encoding: "base64" };
}

export function toEntry(row: Row, key = bytesIn(row, "key"), value = bytesIn(row, "value")): Entry {
  return new Entry(key, value, BigInt(row.revision_string), row.ttl_ms || undefined);
}
