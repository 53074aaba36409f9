package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * The calls of {@link KvClient} that need no thread while they wait. Cancelling a future does not
 * stop its call. The futures complete on a pool, so their callbacks may block.
 */
public final class AsyncClient {
  private final Session session;
  private final Executor executor;

  /** Further fields of each read of keys: a staleness or a view. */
  private final ObjectNode readFields;

  AsyncClient(Session session, Executor executor, ObjectNode readFields) {
    this.session = session;
    this.executor = executor;
    this.readFields = readFields;
  }

  public CompletableFuture<Optional<Entry>> get(Bytes key) {
    ObjectNode get = Json.operation("get", key).setAll(readFields);
    return call(
        new Call(Call.BATCH, get), result -> Entry.of(key, result.get("row"), Json.rawOf(result)));
  }

  /** It does not transfer the value. */
  public CompletableFuture<Boolean> exists(Bytes key) {
    ObjectNode get = Json.operation("get", key).put("exists_only", true).setAll(readFields);
    return call(new Call(Call.BATCH, get), result -> result.hasNonNull("row"));
  }

  /**
   * Returns the rows in the order of the keys. Use a transaction to read them at one point in time.
   */
  public CompletableFuture<List<Optional<Entry>>> multiGet(List<Bytes> keys) {
    return multiGet(List.copyOf(keys), new ArrayList<>());
  }

  /** Returns the key's new revision. */
  public CompletableFuture<Long> put(Bytes key, Bytes value, Ttl ttl) {
    return call(Call.write(Json.put(key, ttl), value), result -> result.get("revision").asLong());
  }

  /** False = the key is not as expected, and nothing was written. */
  public CompletableFuture<Boolean> compareAndPut(
      Bytes key, Expected expected, Bytes value, Ttl ttl) {
    return writeIf(Json.put(key, value, ttl), expected);
  }

  /** Returns the previous value. */
  public CompletableFuture<Optional<Bytes>> getAndPut(Bytes key, Bytes value) {
    return call(
        Call.write(Json.operation("get_and_put", key), value),
        result ->
            result.path("previous").isNull()
                ? Optional.empty()
                : Optional.of(Json.bytesIn(kept(result.path("previous"), "value"), "value")));
  }

  public CompletableFuture<Void> delete(Bytes key) {
    return call(Call.write(Call.BATCH, Json.operation("delete", key)), result -> null);
  }

  public CompletableFuture<Boolean> compareAndDelete(Bytes key, Expected expected) {
    return writeIf(Json.operation("delete", key), expected);
  }

  /**
   * Deletes region by region, and is not retried once it is in doubt. It rejects an empty prefix or
   * bound.
   */
  public CompletableFuture<Void> deleteRange(Range range) {
    ensure(
        !range.hasEmptyBound,
        "a prefix or bound of a range delete is empty: use Range.startingAt, before or all");
    String bounds =
        (range.start.length() == 0 ? "" : Json.form("start", range.start))
            + (range.end.length() == 0 ? "" : Json.form("end", range.end));
    Call call =
        Call.unrepeatedWrite(
            "/v1/range?" + (bounds.isEmpty() ? "all=true" : bounds.substring(1)) + "&",
            new byte[0]);
    call.method = "DELETE";
    return call(call, result -> null);
  }

  /**
   * Sets up to 10,000 keys. It is faster than a transaction, but not atomic: after {@code
   * IN_DOUBT}, any of them may be set.
   */
  public CompletableFuture<Void> multiPut(Map<Bytes, Bytes> rows, Ttl ttl) {
    ensure(!ttl.keeps, "a multi-put cannot keep TTLs");
    ObjectNode body = Json.keys(List.of()).put("value_encoding", "base64").put("ttl_ms", ttl.ms);
    ArrayNode keys = body.putArray("keys");
    ArrayNode values = body.putArray("values");
    rows.forEach(
        (key, value) -> {
          keys.add(key.array);
          values.add(value.array);
        });
    return call(Call.unrepeatedWrite("/v1/multi-put?", Json.write(body)), result -> null);
  }

  /**
   * Deletes up to 10,000 keys. It is not atomic: after {@code IN_DOUBT}, any of them may be
   * deleted.
   */
  public CompletableFuture<Void> multiDelete(List<Bytes> keys) {
    byte[] body = Json.write(Json.keys(keys));
    return call(Call.unrepeatedWrite("/v1/multi-delete?", body), result -> null);
  }

  /** Counts the keys of a range in the stores. It is no snapshot. */
  public CompletableFuture<Long> count(Range range) {
    var call = new Call("/v1/count?", ("partial" + range.toForm()).getBytes(UTF_8));
    call.hasHeartbeats = true;
    // A long count comes in parts, each with the client's timeout.
    return leaveLoop(session.start(call))
        .thenCompose(
            part -> {
              long counted = part.get("count").asLong();
              return part.has("next")
                  ? count(Range.between(Json.bytesIn(part, "next"), range.end))
                      .thenApply(rest -> counted + rest)
                  : CompletableFuture.completedFuture(counted);
            });
  }

  /** Restarts the key's TTL if it is as expected. */
  public CompletableFuture<Boolean> touch(Bytes key, Expected expected, Duration ttl) {
    return writeIf(Json.operation("touch", key).put("ttl_ms", ttl.toMillis()), expected);
  }

  /**
   * Adds to the key's decimal number, and returns the sum. An absent key counts as 0, and gets the
   * TTL.
   */
  public CompletableFuture<Long> add(Bytes key, long by, Ttl ttl) {
    return writeForNumber(Json.operation("add", key).put("by", by).put("ttl_ms", ttl.ms));
  }

  /** Returns the value's new length. The key keeps its TTL. */
  public CompletableFuture<Long> append(Bytes key, Bytes more) {
    return writeForNumber(Json.operation("append", key, more));
  }

  /**
   * Allocates numbers of the key's sequence, which starts at 0, and returns the first. A count of 0
   * only reads it.
   */
  public CompletableFuture<Long> nextSequence(Bytes key, long count) {
    return writeForNumber(Json.operation("sequence", key).put("count", count));
  }

  /** Sets the sequence's next number, and returns the previous one. Numbers may repeat. */
  public CompletableFuture<Long> resetSequence(Bytes key, long to) {
    return writeForNumber(Json.operation("reset_sequence", key).put("to", to));
  }

  /**
   * Returns up to the scan's limit of rows, by default 100, after the previous page's token. Null =
   * the first page.
   */
  public CompletableFuture<Page> scanPage(Scan scan, String token) {
    return scanPage(scan, token, new ArrayList<>());
  }

  /** Adds a job, and returns its id. The trace context may be null. */
  public CompletableFuture<String> enqueue(
      String queue, Bytes payload, Duration delay, String traceparent) {
    ObjectNode job = Json.enqueue(queue, payload, delay, traceparent);
    return call(Call.write(Call.BATCH, job), result -> job.get("id").asText());
  }

  /** The function has a thread, since its reads block. */
  public <T> CompletableFuture<T> transact(Function<Transaction, T> work) {
    return CompletableFuture.supplyAsync(
        () -> Transaction.runUntilCommitted(session, work), executor);
  }

  private <T> CompletableFuture<T> call(Call call, Function<JsonNode, T> read) {
    return leaveLoop(session.start(call)).thenApply(read);
  }

  /** Unlike {@code thenApplyAsync}, it also moves a failure to the executor. */
  private <T> CompletableFuture<T> leaveLoop(CompletableFuture<T> future) {
    return future.whenCompleteAsync((result, error) -> {}, executor);
  }

  private CompletableFuture<List<Optional<Entry>>> multiGet(
      List<Bytes> keys, List<Optional<Entry>> found) {
    if (found.size() == keys.size()) {
      return CompletableFuture.completedFuture(found);
    }
    List<Bytes> asked = Json.firstKeys(keys.subList(found.size(), keys.size()));
    ObjectNode body = Json.keys(asked).setAll(readFields);
    return leaveLoop(session.start(new Call("/v1/multi-get?", body)))
        .thenCompose(
            result -> {
              result.get("rows").forEach(row -> found.add(Entry.of(keys.get(found.size()), row)));
              return multiGet(keys, found);
            });
  }

  private CompletableFuture<Page> scanPage(Scan scan, String token, List<Entry> rows) {
    long limit = scan.limit == Long.MAX_VALUE ? 100 : scan.limit;
    return leaveLoop(scan.read(session, token, limit - rows.size(), true))
        .thenCompose(
            part -> {
              rows.addAll(part.rows());
              String next = part.token().orElse(null);
              return next == null || rows.size() >= limit
                  ? CompletableFuture.completedFuture(new Page(rows, next))
                  : scanPage(scan, next, rows);
            });
  }

  private CompletableFuture<Boolean> writeIf(ObjectNode write, Expected expected) {
    return call(
        Call.write(Call.BATCH, write.set("if", expected.json)),
        result -> result.get("applied").asBoolean());
  }

  private CompletableFuture<Long> writeForNumber(ObjectNode write) {
    return call(
        Call.write(Call.BATCH, write), result -> kept(result, "number").get("number").asLong());
  }

  private static JsonNode kept(JsonNode result, String field) {
    if (!result.has(field)) {
      throw new KvException(Kind.IN_DOUBT, "the write took effect, but its result is lost");
    }
    return result;
  }
}
