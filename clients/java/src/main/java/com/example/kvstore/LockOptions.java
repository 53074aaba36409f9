package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** How a lock is acquired. Its methods change it, and return it. */
public final class LockOptions {
  private static final String PROCESS =
      Objects.requireNonNullElse(System.getenv("HOSTNAME"), "java")
          + "/"
          + ProcessHandle.current().pid();

  long ttlMs = 10_000;
  long waitMs = Long.MAX_VALUE / 2;
  boolean isFair;
  String owner = PROCESS;

  /** The lock expires so long after its holder crashes; 10 s by default. */
  public LockOptions ttl(Duration ttl) {
    ensure(ttl.toMillis() >= 1000, "a lock's TTL is at least 1 s");
    ttlMs = ttl.toMillis();
    return this;
  }

  /** Unlimited by default; zero tries once. */
  public LockOptions waitAtMost(Duration wait) {
    waitMs = Math.min(TimeUnit.MILLISECONDS.convert(wait), Long.MAX_VALUE / 2);
    return this;
  }

  /** Callers that ask for it get the lock in the order of their arrival. */
  public LockOptions fair() {
    isFair = true;
    return this;
  }

  /** What others see as the holder. */
  public LockOptions owner(String name) {
    owner = Bytes.checked(name);
    return this;
  }
}
