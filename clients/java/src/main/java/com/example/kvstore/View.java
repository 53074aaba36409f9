package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.Future;

/** A snapshot read of a range. */
public final class View implements AutoCloseable {
  // Stores end a view after 20 s without a word.
  private static final long KEEP_MS = 5000;

  private final Session session;
  private final JsonNode opened;
  private volatile boolean isClosed;

  View(Session session, Range range) {
    this.session = session;
    opened = session.run(new Call("/v1/views/open?", range.toJson()));
    session.loop.after(KEEP_MS, this::keep);
  }

  /** A watch that is given it delivers the changes after the view. */
  public String cursor() {
    return opened.get("cursor").asText();
  }

  public Optional<Entry> get(Bytes key) {
    return multiGet(List.of(key)).get(0);
  }

  public List<Optional<Entry>> multiGet(List<Bytes> keys) {
    Map<Bytes, Entry> found = new HashMap<>();
    for (List<Bytes> left = List.copyOf(new TreeSet<>(keys)); !left.isEmpty(); ) {
      ObjectNode asked = Json.keys(left);
      JsonNode page = read(asked);
      Entry.listOf(page.get("rows")).forEach(row -> found.put(row.key(), row));
      left =
          page.has("next")
              ? left.stream()
                  .filter(Range.startingAt(Json.bytesIn(page, "next"))::contains)
                  .toList()
              : left.subList(asked.get("keys").size(), left.size());
    }
    return keys.stream().map(key -> Optional.ofNullable(found.get(key))).toList();
  }

  public Iterable<Entry> scan(Range range) {
    return () ->
        new Parts<>() {
          private Range left = range;

          @Override
          List<Entry> read() {
            if (left == null) {
              return null;
            }
            JsonNode page = View.this.read(left.toJson());
            left = page.has("next") ? Range.between(Json.bytesIn(page, "next"), range.end) : null;
            return Entry.listOf(page.get("rows"));
          }
        };
  }

  @Override
  public void close() {
    isClosed = true;
    Loop.await(tell("close"), 1000, Loop::isInterrupted);
  }

  private JsonNode read(ObjectNode fields) {
    ensure(!isClosed, "the view is closed");
    return session.run(new Call("/v1/views/read?", fields.set("view", opened.get("view"))));
  }

  private void keep() {
    if (!isClosed && !session.isClosed) {
      tell("keep");
      session.loop.after(KEEP_MS, this::keep);
    }
  }

  /** If it fails, the view expires by itself, and its next read says so. */
  private Future<?> tell(String what) {
    var call =
        new Call(
            "/v1/views/" + what + "?", Json.object().<JsonNode>set("view", opened.get("view")));
    call.isUrgent = true;
    call.timeoutMs = KEEP_MS;
    return session.start(call);
  }
}
