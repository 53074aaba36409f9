package com.example.kvstore;

import java.time.Duration;

/** When a key that is put expires. */
public final class Ttl {
  /** The key does not expire. */
  public static final Ttl NONE = new Ttl(null, false);

  /** An existing key keeps its TTL, and a new one does not expire. */
  public static final Ttl KEEP = new Ttl(null, true);

  final Long ms;
  final boolean keeps;

  private Ttl(Long ms, boolean keeps) {
    this.ms = ms;
    this.keeps = keeps;
  }

  public static Ttl of(Duration ttl) {
    return new Ttl(ttl.toMillis(), false);
  }

  /** An existing key keeps its TTL, and a new one gets this. */
  public static Ttl keepOr(Duration ttl) {
    return new Ttl(ttl.toMillis(), true);
  }
}
