package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Locale;

/** Every failure of a call. Only if it {@link #isInDoubt} may a write have taken effect. */
public final class KvException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The page of the libraries says what each kind means. */
  public enum Kind {
    INVALID,
    DENIED,
    READ_ONLY,
    WRONG_VALUE,
    UNAVAILABLE,
    IN_DOUBT,
    CONFLICT,
    LOCKED,
    LOCK_LOST,
    CLAIM_LOST,
    VIEW_LOST,
    DISK_FULL,
    CORRUPT,
    CLOSED,
    /** The thread was interrupted, and keeps that status. */
    INTERRUPTED
  }

  private final Kind kind;

  KvException(Kind kind, String message) {
    super(message);
    this.kind = kind;
  }

  public Kind kind() {
    return kind;
  }

  public boolean isInDoubt() {
    return kind == Kind.IN_DOUBT;
  }

  /** The error for a store's final rejection. */
  static KvException of(JsonNode problem) {
    String name = problem.has("site") ? "read_only" : problem.path("kind").asText();
    Kind kind =
        switch (name) {
          case "unauthenticated" -> Kind.DENIED;
          case "denied", "read_only", "wrong_value", "view_lost", "disk_full", "corrupt" ->
              Kind.valueOf(name.toUpperCase(Locale.ROOT));
          default -> Kind.INVALID;
        };
    return new KvException(kind, problem.path("detail").asText());
  }

  static void ensure(boolean holds, String rule) {
    if (!holds) {
      throw new KvException(Kind.INVALID, rule);
    }
  }

  boolean isOutage() {
    return kind == Kind.UNAVAILABLE || kind == Kind.IN_DOUBT || kind == Kind.READ_ONLY;
  }

  /** Whether the cause concerns only some keys, and may last for days. */
  boolean isRejection() {
    return kind == Kind.DISK_FULL || kind == Kind.CORRUPT;
  }
}
