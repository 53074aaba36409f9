package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The rows of one scan. After its first page, a long scan is a stream, which the store sends ahead
 * as far as the connection takes it.
 */
final class ScanReader extends Parts<Entry> {
  /** An iterator is never closed, so a stream ends when its caller takes no page for so long. */
  private static final long IDLE_MS = 2000;

  /** Of one client, since an open stream keeps pages in memory. Further scans read page by page. */
  static final int STREAMS_MAX = 4;

  private final Session session;
  private final Scan scan;
  private long left;
  private String token;

  /** Null = it has no stream. */
  private volatile Call streaming;

  private volatile long takenAt;

  /** The stream that has one of the client's places; null = none has. */
  private final AtomicReference<Call> counted = new AtomicReference<>();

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
    if (left == 0) {
      leave(streaming);
    }
    return page.rows();
  }

  /** After a failure of the stream, the request meets that failure if it lasts. */
  private Page request(boolean isQuick) {
    leave(streaming);
    streaming = null;
    if (!isQuick || left <= Scan.PAGE_ROWS || scan.view != null || !session.streams.tryAcquire()) {
      return KvClient.read(scan.read(session, token, left, false));
    }
    Call opening = scan.newCall(Call.SCAN_STREAM, token, left, false);
    counted.set(opening);
    JsonNode first;
    try {
      first = session.run(opening);
    } catch (RuntimeException error) {
      leave(opening);
      throw error;
    }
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
      leave(opened);
    }
  }

  /** Lets another scan have the place of this stream. */
  private void leave(Call opened) {
    if (opened != null && counted.compareAndSet(opened, null)) {
      session.streams.release();
    }
  }
}
