package com.example.kvstore;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Arrays;

/** The keys from a start to before an end. */
public final class Range {
  final Bytes start;

  /** Empty = open. */
  final Bytes end;

  /** Whether a bound that was given is empty. A range delete rejects that. */
  final boolean hasEmptyBound;

  private Range(Bytes start, Bytes end, boolean hasEmptyBound) {
    this.start = start;
    this.end = end;
    this.hasEmptyBound = hasEmptyBound;
  }

  public static Range all() {
    return new Range(Bytes.EMPTY, Bytes.EMPTY, false);
  }

  public static Range prefix(String prefix) {
    return prefix(Bytes.of(prefix));
  }

  public static Range prefix(Bytes prefix) {
    int length = prefix.length();
    while (length > 0 && prefix.array[length - 1] == (byte) 0xff) {
      length--;
    }
    byte[] end = Arrays.copyOf(prefix.array, length);
    if (length > 0) {
      end[length - 1]++;
    }
    return new Range(prefix, new Bytes(end), prefix.length() == 0);
  }

  public static Range between(Bytes start, Bytes end) {
    return new Range(start, end, start.length() == 0 || end.length() == 0);
  }

  public static Range startingAt(Bytes start) {
    return new Range(start, Bytes.EMPTY, start.length() == 0);
  }

  public static Range before(Bytes end) {
    return new Range(Bytes.EMPTY, end, end.length() == 0);
  }

  public boolean contains(Bytes key) {
    return start.compareTo(key) <= 0 && (end.length() == 0 || end.compareTo(key) > 0);
  }

  ObjectNode toJson() {
    return Json.with(Json.with(Json.object(), "start", start), "end", end);
  }

  String toForm() {
    return Json.form("start", start) + Json.form("end", end);
  }
}
