package com.example.kvstore;

import java.util.List;
import java.util.Optional;

/** One page of a scan. */
public final class Page {
  private final List<Entry> rows;
  private final String token;

  Page(List<Entry> rows, String token) {
    this.rows = rows;
    this.token = token;
  }

  public List<Entry> rows() {
    return rows;
  }

  /** Continues the scan in any process and client. The last page has none. */
  public Optional<String> token() {
    return Optional.ofNullable(token);
  }
}
