package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import java.util.Iterator;
import java.util.List;

/**
 * The rows of a range and then its changes, for one thread. It starts with the iteration, which
 * ends when any thread closes the watch or its client.
 */
public final class Watch implements Iterable<Changes>, AutoCloseable {
  private final Session session;
  private String form;
  private String cursor;
  private volatile Call call;
  private volatile boolean isClosed;

  Watch(Session session, Range range) {
    this.session = session;
    form = range.toForm().substring(1);
  }

  /** Resumes after the batch that had the cursor; null = from the start. */
  public Watch after(String saved) {
    cursor = saved;
    return this;
  }

  /**
   * Leaves the existing rows out. Every write that begins after the first current batch is
   * delivered.
   */
  public Watch fromNow() {
    form += "&from_now";
    return this;
  }

  public Watch keysOnly() {
    form += "&keys_only";
    return this;
  }

  @Override
  public Iterator<Changes> iterator() {
    return new Parts<>() {
      @Override
      List<Changes> read() {
        for (boolean hasWarned = false; !isOver(); ) {
          try {
            JsonNode batch = call == null ? open() : receive();
            if (batch != null) {
              cursor = batch.get("cursor").asText();
              return List.of(new Changes(batch));
            }
          } catch (KvException error) {
            // With a cursor, given or received, it waits through outages.
            if (!isOver() && (cursor == null || error.kind() != Kind.UNAVAILABLE)) {
              throw error;
            }
            if (!isOver() && !hasWarned) {
              Loop.warn("no store serves a watch, retrying: " + error.getMessage());
            }
            hasWarned = true;
          }
        }
        close();
        return null;
      }
    };
  }

  @Override
  public void close() {
    isClosed = true;
    Call open = call;
    if (open != null) {
      session.loop.execute(open.stream::close);
    }
  }

  private boolean isOver() {
    return isClosed || session.isClosed;
  }

  private JsonNode open() {
    var opening =
        new Call(
            Call.WATCH,
            (form + (cursor == null ? "" : Json.form("cursor", Bytes.of(cursor)))).getBytes(UTF_8));
    JsonNode batch = session.run(opening, () -> isOver() || Loop.isInterrupted());
    call = opening;
    if (isOver()) {
      close();
    }
    return batch;
  }

  /** Null = the stream has ended or is silent, so another store has to continue. */
  private JsonNode receive() {
    Call open = call;
    JsonNode batch = open.nextLine(this::isOver);
    if (batch != null && batch.has("cursor")) {
      return batch;
    }
    call = null;
    session.loop.execute(
        () -> {
          open.stream.close();
          if (!isOver()) {
            open.store.dropIdleConnections();
            open.site.movePast(open.store);
          }
        });
    Loop.pause(Loop.backOffMs(5), this::isOver);
    return null;
  }
}
