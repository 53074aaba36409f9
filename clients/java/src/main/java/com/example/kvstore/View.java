package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;

/** A snapshot read of a range. */
public final class View implements AutoCloseable {
  // Stores end a view after 20 s without a word.
  private static final long KEEP_MS = 5000;

  private final Session session;
  private final String handle;
  private final String cursor;
  private volatile boolean isClosed;

  View(Session session, Range range) {
    this.session = session;
    JsonNode opened = session.run(new Call("/v1/views/open?", range.toJson()));
    handle = opened.get("view").asText();
    cursor = opened.get("cursor").asText();
    session.loop.after(KEEP_MS, this::keep);
  }

  /** A watch that is given it delivers the changes after the view. */
  public String cursor() {
    return cursor;
  }

  public Optional<Entry> get(Bytes key) {
    return multiGet(List.of(key)).get(0);
  }

  public List<Optional<Entry>> multiGet(List<Bytes> keys) {
    var reader = new AsyncClient(session, Runnable::run, Json.object().put("view", handle()));
    return KvClient.read(reader.multiGet(keys));
  }

  public Iterable<Entry> scan(Range range) {
    Scan scan = Scan.of(range);
    scan.view = this;
    return () -> scan.iterator(session);
  }

  @Override
  public void close() {
    isClosed = true;
    Loop.await(tell("close"), 1000, Loop::isInterrupted);
  }

  /** For a read. */
  String handle() {
    ensure(!isClosed, "the view is closed");
    return handle;
  }

  private void keep() {
    if (!isClosed && !session.isClosed) {
      tell("keep");
      session.loop.after(KEEP_MS, this::keep);
    }
  }

  /** If it fails, the view expires by itself, and its next read says so. */
  private Future<?> tell(String what) {
    var call = new Call("/v1/views/" + what + "?", Json.object().put("view", handle));
    call.isUrgent = true;
    call.timeoutMs = KEEP_MS;
    return session.start(call);
  }
}
