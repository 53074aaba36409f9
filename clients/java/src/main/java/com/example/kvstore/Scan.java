package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** What a scan reads. Its methods change it, and return it. */
public final class Scan {
  static final int PAGE_ROWS = 9999;

  // A caller may want only the first rows.
  private static final int FIRST_PAGE_ROWS = 1000;

  final Range range;
  long limit = Long.MAX_VALUE;
  boolean isReverse;
  Bytes delimiter;

  /** Null = it reads the current rows. */
  View view;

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

  Iterator<Entry> iterator(Session session) {
    return new ScanReader(session, this);
  }

  /** Reads up to so many rows after a token, in one request. */
  CompletableFuture<Page> read(Session session, String token, long rows, boolean looksAhead) {
    long limit = Math.min(rows, token == null ? FIRST_PAGE_ROWS : PAGE_ROWS);
    return session.start(newCall("/v1/scan?", token, limit, looksAhead)).thenApply(Scan::unpack);
  }

  Call newCall(String target, String token, long rows, boolean looksAhead) {
    String form =
        "packed&limit="
            + rows
            + (delimiter == null
                ? range.toForm()
                : Json.form("prefix", range.start) + Json.form("delimiter", delimiter))
            + (isReverse ? "&reverse" : "")
            + (isKeysOnly ? "&keys_only" : "")
            + (looksAhead ? "&look_ahead" : "")
            + (view == null ? "" : "&view=" + URLEncoder.encode(view.handle(), UTF_8))
            + (token == null ? "" : Json.form("continuation", Bytes.of(token)));
    return new Call(target, form.getBytes(UTF_8));
  }

  static Page unpack(JsonNode page) {
    byte[] raw = Json.rawOf(page).array;
    ByteBuffer records = ByteBuffer.wrap(raw).order(ByteOrder.LITTLE_ENDIAN);
    List<Entry> rows = new ArrayList<>();
    for (int left = page.get("count").asInt(); left > 0; left--) {
      int keyStart = records.getInt();
      int valueStart = records.getInt();
      int end = records.getInt();
      long revision = records.getLong();
      long ttlMs = records.getLong();
      Objects.checkFromToIndex(valueStart, end, raw.length);
      var key = new Bytes(Arrays.copyOfRange(raw, keyStart, valueStart));
      var value = new Bytes(Arrays.copyOfRange(raw, valueStart, end));
      rows.add(new Entry(key, value, revision, ttlMs));
    }
    return new Page(Collections.unmodifiableList(rows), page.get("continuation").textValue());
  }
}
