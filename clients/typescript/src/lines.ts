import type { Message } from "./wire.js";

const NEWLINE = 10;

/** Splits a response into its lines of JSON, and the raw bytes that follow them. */
export class Lines {
  /** Of the line, or of its raw bytes. They are joined once, when the last has arrived. */
  readonly #parts: Buffer[] = [];
  #message?: Message;
  #missingBytes = 0;

  /** Yields only messages that are complete. Their bytes are a copy, so they keep no other value in memory. */
  *read(piece: Buffer): Generator<Message> {
    let rest = piece;
    while (rest.length > 0) {
      rest = this.#message ? this.#takeRaw(rest) : this.#takeLine(rest);
      const message = this.#message;
      if (!message || this.#missingBytes > 0) continue;
      if (message.raw !== undefined) message.bytes = Buffer.concat(this.#parts.splice(0));
      this.#message = undefined;
      yield message;
    }
  }

  #takeLine(piece: Buffer): Buffer {
    const newline = piece.indexOf(NEWLINE);
    const end = newline < 0 ? piece.length : newline + 1;
    this.#parts.push(piece.subarray(0, end));
    if (newline >= 0) {
      const line = Buffer.concat(this.#parts.splice(0)).toString();
      // An empty line is a heartbeat.
      this.#message = line === "\n" ? undefined : JSON.parse(line);
      this.#missingBytes = this.#message?.raw ?? 0;
    }
    return piece.subarray(end);
  }

  #takeRaw(piece: Buffer): Buffer {
    const part = piece.subarray(0, this.#missingBytes);
    this.#parts.push(part);
    this.#missingBytes -= part.length;
    return piece.subarray(part.length);
  }
}
