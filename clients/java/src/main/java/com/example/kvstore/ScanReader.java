package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The rows of one scan. After its first page, a long scan is a stream, which the store sends ahead
 * as far as the connection takes it.
 */
final class ScanReader extends Parts<Entry> {
  /** An iterator is never closed, so a stream ends when its caller takes no page for so long. */
  private static final long IDLE_MS = 2000;

  private final Session session;
  private final Scan scan;
  private long left;
  private String token;

  /** Null = it has no stream. */
  private volatile Call streaming;

  private volatile long takenAt;

  ScanReader(Session session, Scan scan) {
    this.session = session;
    this.scan = scan;
    left = scan.limit;
  }

  @Override
  List<Entry> read() {
    if (left == 0) {
      return null;
    }
    boolean isQuick = token != null && Loop.now() - takenAt < IDLE_MS;
    Call open = streaming;
    JsonNode line = open == null ? null : open.nextLine(() -> session.isClosed);
    Page page = line == null ? request(isQuick) : Scan.unpack(line);
    takenAt = Loop.now();
    token = page.token().orElse(null);
    left = token == null ? 0 : left - page.rows().size();
    return page.rows();
  }

  /** After a failure of the stream, the request meets that failure if it lasts. */
  private Page request(boolean isQuick) {
    streaming = null;
    if (!isQuick || left <= Scan.PAGE_ROWS || scan.view != null) {
      return KvClient.read(scan.read(session, token, left, false));
    }
    Call opening = scan.newCall(Call.SCAN_STREAM, token, left, false);
    JsonNode first = session.run(opening);
    takenAt = Loop.now();
    streaming = opening;
    session.loop.after(IDLE_MS, () -> closeIfIdle(opening));
    return Scan.unpack(first);
  }

  private void closeIfIdle(Call opened) {
    long movedAt = Math.max(takenAt, opened.stream.movedAt);
    if (streaming == opened && Loop.now() - movedAt < IDLE_MS) {
      session.loop.after(IDLE_MS, () -> closeIfIdle(opened));
    } else {
      opened.stream.close();
    }
  }
}
