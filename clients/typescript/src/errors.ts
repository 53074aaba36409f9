const FINAL_KINDS = ["denied", "read_only", "wrong_value", "view_lost", "disk_full", "corrupt"] as const;

/** The README's table says what each kind means. */
export type ErrorKind =
  | (typeof FINAL_KINDS)[number]
  | "invalid"
  | "unavailable"
  | "in_doubt"
  | "conflict"
  | "locked"
  | "lock_lost"
  | "claim_lost"
  | "closed";

/** Every failure of a call. Only if it is `inDoubt` may a write have taken effect. */
export class KvError extends Error {
  override readonly name = "KvError";

  constructor(
    readonly kind: ErrorKind,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }

  get inDoubt(): boolean {
    return this.kind === "in_doubt";
  }
}

/** The error for a store's final rejection. */
export function rejection(kind: string, detail: string): KvError {
  const known = kind === "unauthenticated" ? "denied" : FINAL_KINDS.find((one) => one === kind);
  return new KvError(known ?? "invalid", detail);
}

export function hasKind(error: unknown, ...kinds: ErrorKind[]): error is KvError {
  return error instanceof KvError && kinds.includes(error.kind);
}

export function isOutage(error: unknown): error is KvError {
  return hasKind(error, "unavailable", "in_doubt", "read_only");
}

export function ensure(holds: unknown, rule: string): asserts holds {
  if (!holds) throw new KvError("invalid", rule);
}
