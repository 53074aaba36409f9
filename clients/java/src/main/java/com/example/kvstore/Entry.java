package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Optional;

/** A key with its value. {@link #ttl} is the time that it has left, if it expires. */
public final class Entry {
  private final Bytes key;
  private final Bytes value;
  private final long revision;
  private final long ttlMs;

  Entry(Bytes key, Bytes value, long revision, long ttlMs) {
    this.key = key;
    this.value = value;
    this.revision = revision;
    this.ttlMs = ttlMs;
  }

  static Optional<Entry> of(Bytes key, JsonNode row) {
    return of(key, row, Json.bytesIn(row, "value"));
  }

  static Optional<Entry> of(Bytes key, JsonNode row, Bytes value) {
    if (!row.isObject()) {
      return Optional.empty();
    }
    long revision = row.path("revision").asLong();
    return Optional.of(new Entry(key, value, revision, row.path("ttl_ms").asLong()));
  }

  public Bytes key() {
    return key;
  }

  public Bytes value() {
    return value;
  }

  public String text() {
    return value.toString();
  }

  public long revision() {
    return revision;
  }

  public Optional<Duration> ttl() {
    return ttlMs == 0 ? Optional.empty() : Optional.of(Duration.ofMillis(ttlMs));
  }

  @Override
  public String toString() {
    return key + " = " + value;
  }
}
