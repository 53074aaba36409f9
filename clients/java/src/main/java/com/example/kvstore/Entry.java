package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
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
    return row.isObject()
        ? Optional.of(
            new Entry(
                key,
                Json.bytesIn(row, "value"),
                row.path("revision").asLong(),
                row.path("ttl_ms").asLong()))
        : Optional.empty();
  }

  static List<Entry> listOf(JsonNode rows) {
    return Json.stream(rows).flatMap(row -> of(Json.bytesIn(row, "key"), row).stream()).toList();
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
