package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;

/** What a scan reads. Its methods change it, and return it. */
public final class Scan {
  // A caller may want only the first rows.
  private static final int FIRST_PAGE_ROWS = 1000;
  private static final int PAGE_ROWS = 9999;

  final Range range;
  long limit = Long.MAX_VALUE;
  boolean isReverse;
  Bytes delimiter;

  private boolean isKeysOnly;

  private Scan(Range range) {
    this.range = Objects.requireNonNull(range);
  }

  public static Scan of(Range range) {
    return new Scan(range);
  }

  public static Scan prefix(String prefix) {
    return new Scan(Range.prefix(prefix));
  }

  /** Lists one level below a prefix. Each deeper level is one row, whose revision is 0. */
  public static Scan level(Bytes prefix, Bytes delimiter) {
    var scan = new Scan(Range.prefix(prefix));
    scan.delimiter = Objects.requireNonNull(delimiter);
    return scan;
  }

  public Scan limit(int rows) {
    ensure(rows >= 0, "a limit is 0 or more");
    limit = rows;
    return this;
  }

  public Scan reverse() {
    isReverse = true;
    return this;
  }

  public Scan keysOnly() {
    isKeysOnly = true;
    return this;
  }

  /** Reads up to so many rows after a token, in one request. */
  CompletableFuture<Page> read(Session session, String token, long rows, boolean looksAhead) {
    String form =
        "packed&limit="
            + Math.min(rows, token == null ? FIRST_PAGE_ROWS : PAGE_ROWS)
            + (delimiter == null
                ? range.toForm()
                : Json.form("prefix", range.start) + Json.form("delimiter", delimiter))
            + (isReverse ? "&reverse" : "")
            + (isKeysOnly ? "&keys_only" : "")
            + (looksAhead ? "&look_ahead" : "")
            + (token == null ? "" : Json.form("continuation", Bytes.of(token)));
    return session.start(new Call("/v1/scan?", form.getBytes(UTF_8))).thenApply(Scan::unpack);
  }

  private static Page unpack(JsonNode page) {
    JsonNode packed = page.get("packed");
    byte[] bytes = Base64.getDecoder().decode(packed.get("bytes").asText());
    JsonNode ends = packed.get("ends");
    Function<Integer, Bytes> part =
        index ->
            new Bytes(
                Arrays.copyOfRange(bytes, ends.path(index - 1).asInt(), ends.get(index).asInt()));
    List<Entry> rows =
        IntStream.range(0, ends.size() / 2)
            .mapToObj(
                row ->
                    new Entry(
                        part.apply(2 * row),
                        part.apply(2 * row + 1),
                        packed.get("revisions").get(row).asLong(),
                        packed.get("ttls_ms").get(row).asLong()))
            .toList();
    return new Page(rows, page.get("continuation").textValue());
  }
}
