// Keys made of several values, in FoundationDB's tuple encoding. They sort by their first value, then by the second.
import { ensure, KvError } from "./errors.js";
import { Range, toBytes, toDigits } from "./values.js";

/** A plain number has to be an integer, since 1 and 1.5 would not sort together. */
export class Double {
  constructor(readonly value: number) {}
}

export class Uuid {
  constructor(readonly text: string) {
    ensure(/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text), `'${text}' is not a UUID`);
  }
}

/** Types sort in this order. An integer is unpacked as a number if that is exact, and otherwise as a bigint. */
export type Value = null | Uint8Array | string | number | bigint | Double | boolean | Uuid;

const [NULL, BYTES, TEXT, ZERO, DOUBLE, FALSE, TRUE, UUID] = [0x00, 0x01, 0x02, 0x14, 0x21, 0x26, 0x27, 0x30];

/** An integer is from -2^63 to 2^64 - 1. A date is packed as its microseconds since 1970. */
export function pack(...values: (Value | Date)[]): Buffer {
  return Buffer.concat(values.map(encode));
}

export function unpack(key: Uint8Array): Value[] {
  const [bytes, values] = [toBytes(key), [] as Value[]];
  let position = 0;
  const take = (count: number): Buffer => {
    position += count;
    ensure(position <= bytes.length, "the key is not a tuple: it is truncated");
    return Buffer.from(bytes.subarray(position - count, position));
  };
  while (position < bytes.length) {
    const code = take(1).readUInt8();
    if (code === BYTES || code === TEXT) {
      const length = bytes.toString("latin1", position).search(/\0(?!\xff)|$/);
      const data = Buffer.from(
        take(length + 1)
          .toString("latin1", 0, length)
          .replaceAll("\0\xff", "\0"),
        "latin1",
      );
      ensure(code === BYTES || toBytes(data.toString()).equals(data), "the key is not a tuple: its text is not UTF-8");
      values.push(code === TEXT ? data.toString() : data);
    } else {
      values.push(decode(code, take));
    }
  }
  return values;
}

/** The range of all longer tuples that begin with these values. */
export function rangeOf(...values: (Value | Date)[]): Range {
  const prefix = pack(...values);
  // Without values the start stays empty, so that a range delete rejects it like an empty prefix.
  return Range.between(prefix.length ? Buffer.of(...prefix, 0) : prefix, Buffer.of(...prefix, 0xff));
}

function encode(value: Value | Date): Buffer {
  if (value === null || typeof value === "boolean") return Buffer.of(value === null ? NULL : value ? TRUE : FALSE);
  if (typeof value === "number" || typeof value === "bigint") return encodeInteger(BigInt(toDigits(value)));
  if (value instanceof Date) return encodeInteger(BigInt(toDigits(value.getTime())) * 1000n);
  if (value instanceof Uuid) return Buffer.of(UUID, ...Buffer.from(value.text.replaceAll("-", ""), "hex"));
  if (value instanceof Double) {
    const bits = Buffer.alloc(8);
    bits.writeDoubleBE(value.value);
    return Buffer.of(DOUBLE, ...flipped(bits, bits.readInt8() < 0));
  }
  const escaped = toBytes(value).toString("latin1").replaceAll("\0", "\0\xff");
  return Buffer.from(`${String.fromCharCode(typeof value === "string" ? TEXT : BYTES)}${escaped}\0`, "latin1");
}

/** Negative numbers sort in the reverse order of their bits, and before the others. */
function flipped(bits: Buffer, isNegative: boolean): Buffer {
  return Buffer.from(bits.map((byte, index) => byte ^ (isNegative ? 0xff : index === 0 ? 0x80 : 0)));
}

function encodeInteger(number: bigint): Buffer {
  ensure(number >= -(2n ** 63n) && number < 2n ** 64n, "an integer in a tuple is from -2^63 to 2^64 - 1");
  const digits = number === 0n ? "" : (number < 0n ? -number : number).toString(16);
  const bytes = Buffer.from(digits.length % 2 ? `0${digits}` : digits, "hex");
  return number < 0n
    ? Buffer.of(ZERO - bytes.length, ...flipped(bytes, true))
    : Buffer.of(ZERO + bytes.length, ...bytes);
}

function decode(code: number, take: (count: number) => Buffer): Value {
  if (code === NULL || code === FALSE || code === TRUE) return code === NULL ? null : code === TRUE;
  if (code === UUID)
    return new Uuid(
      take(16)
        .toString("hex")
        .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
    );
  if (code === DOUBLE) {
    const bits = take(8);
    return new Double(flipped(bits, bits.readInt8() >= 0).readDoubleBE());
  }
  // FoundationDB's Python library writes 2^64 - 1 in a form that names its length.
  const length = code === ZERO + 9 && take(1)[0] === 8 ? 8 : Math.abs(code - ZERO);
  if (length > 8) throw new KvError("invalid", `the key is not a tuple: it has the type code ${code}`);
  const size = BigInt(`0x0${(code < ZERO ? flipped(take(length), true) : take(length)).toString("hex")}`);
  const number = code < ZERO ? -size : size;
  return Number.isSafeInteger(Number(number)) ? Number(number) : number;
}
