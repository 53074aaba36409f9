import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext } from "node:tls";
import { ensure, KvError } from "./errors.js";
import { now } from "./waiting.js";

/** PEM files. Without `caFile`, the system's authorities count. */
export interface Tls {
  caFile?: string;
  certFile?: string;
  keyFile?: string;
}

export interface Credentials {
  tls?: Tls;
  token?: string;
  /** It is read again each second, so the client follows a rotation. */
  tokenFile?: string;
}

const TOKEN_AGE_MS = 1000;

/** The credentials of one site, as requests need them. */
export class Identity {
  readonly tls?: SecureContext;
  readonly #tokenFile?: string;
  #token = "";
  #readAt = now();

  constructor({ tls, token, tokenFile }: Credentials) {
    ensure(token === undefined || tokenFile === undefined, "give either token or tokenFile");
    this.#tokenFile = tokenFile;
    const read = (file?: string): Buffer | undefined => (file === undefined ? undefined : readFileSync(file));
    try {
      this.tls = tls && createSecureContext({ ca: read(tls.caFile), cert: read(tls.certFile), key: read(tls.keyFile) });
      const text = token ?? read(tokenFile)?.toString();
      this.#token = text === undefined ? "" : checked(text);
    } catch (cause) {
      throw new KvError("invalid", `the credentials cannot be used: ${(cause as Error).message}`, { cause });
    }
  }

  token(ageMs = TOKEN_AGE_MS): string {
    if (this.#tokenFile !== undefined && now() - this.#readAt >= ageMs) {
      this.#readAt = now();
      try {
        this.#token = checked(readFileSync(this.#tokenFile, "utf8"));
      } catch {
        // The file is being replaced, so the last good token stays.
      }
    }
    return this.#token;
  }
}

function checked(text: string): string {
  ensure(/^[!-~]{1,256}$/.test(text.trim()), "a token is one word of 1 to 256 ASCII characters, in a file in UTF-8");
  return text.trim();
}
