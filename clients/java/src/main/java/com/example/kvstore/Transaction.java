package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigInteger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** One run of a transaction's function. Its writes are buffered, and its reads see them. */
public final class Transaction {
  private final Runs runs;
  private final Map<Bytes, Optional<Entry>> rows = new HashMap<>();
  private final NavigableMap<Bytes, List<ObjectNode>> writes = new TreeMap<>();
  private final Set<Lock> locks = new HashSet<>();
  private final List<ObjectNode> jobOperations = new ArrayList<>();
  private final ArrayNode proofs = Json.MAPPER.createArrayNode();

  /** No other site can check its proofs (Site law). */
  private Site site;

  private boolean hasScanned;
  private boolean hasEnded;

  Transaction(Runs runs) {
    this.runs = runs;
  }

  public Optional<Entry> get(Bytes key) {
    return multiGet(List.of(key)).get(0);
  }

  public Optional<String> getText(String key) {
    return get(Bytes.of(key)).map(Entry::text);
  }

  public <T> Optional<T> getJson(String key, Class<T> type) {
    return get(Bytes.of(key)).map(row -> row.value().json(type));
  }

  /** Reads in one round trip. A row that the transaction has written has the revision 0. */
  public synchronized List<Optional<Entry>> multiGet(List<Bytes> keys) {
    checkOpen();
    List<Bytes> unread =
        keys.stream()
            .distinct()
            .filter(key -> !rows.containsKey(key) && !isOverwritten(key))
            .toList();
    for (int done = 0; done < unread.size(); ) {
      for (JsonNode row : read(Json.keys(unread.subList(done, unread.size()))).get("rows")) {
        rows.put(unread.get(done), Entry.of(unread.get(done++), row));
      }
    }
    return keys.stream()
        .map(key -> afterWrites(key, rows.getOrDefault(key, Optional.empty())))
        .toList();
  }

  public List<Entry> scan(Range range) {
    return scan(Scan.of(range));
  }

  /**
   * The transaction commits only if no row was added, changed or deleted since; with a limit, up to
   * the last row.
   */
  public synchronized List<Entry> scan(Scan scan) {
    checkOpen();
    ensure(scan.delimiter == null, "a transaction's scan takes no delimiter");
    if (scan.limit == 0) {
      return List.of();
    }
    List<Bytes> own =
        writes.tailMap(scan.range.start).keySet().stream().takeWhile(scan.range::contains).toList();
    long deletedCount =
        own.stream()
            .map(writes::get)
            .filter(list -> Json.is(list.get(list.size() - 1), "op", "delete"))
            .count();
    ObjectNode asked = Json.object();
    asked
        .withArray("ranges")
        .add(
            scan.range
                .toJson()
                .put("reverse", scan.isReverse)
                .put("limit", scan.limit == Long.MAX_VALUE ? null : scan.limit + deletedCount));
    hasScanned = true;
    NavigableMap<Bytes, Optional<Entry>> found = new TreeMap<>();
    Entry.listOf(read(asked).get("ranges").get(0).get("rows"))
        .forEach(row -> found.put(row.key(), Optional.of(row)));
    own.forEach(key -> found.put(key, afterWrites(key, found.getOrDefault(key, Optional.empty()))));
    return (scan.isReverse ? found.descendingMap() : found)
        .values().stream().flatMap(Optional::stream).limit(scan.limit).toList();
  }

  public void put(String key, String value) {
    put(Bytes.of(key), Bytes.of(value));
  }

  public void putJson(String key, Object document) {
    put(Bytes.of(key), Bytes.ofJson(document));
  }

  public void put(Bytes key, Bytes value) {
    put(key, value, Ttl.NONE);
  }

  public void put(Bytes key, Bytes value, Ttl ttl) {
    write(key, Json.put(key, value, ttl), !ttl.keeps);
  }

  public void delete(String key) {
    delete(Bytes.of(key));
  }

  public void delete(Bytes key) {
    write(key, Json.operation("delete", key), true);
  }

  public void add(String key, long by) {
    add(Bytes.of(key), by);
  }

  /** It reads nothing, so it causes no conflict. */
  public void add(Bytes key, long by) {
    write(key, Json.operation("add", key).put("by", by), false);
  }

  /** It reads nothing, so it causes no conflict. */
  public void append(Bytes key, Bytes more) {
    write(key, Json.operation("append", key, more), false);
  }

  public String enqueue(String queue, Bytes payload) {
    return enqueue(queue, payload, Duration.ZERO, null);
  }

  /** Adds a job if the transaction commits, and returns its id. The trace context may be null. */
  public String enqueue(String queue, Bytes payload, Duration delay, String traceparent) {
    ObjectNode job = Json.enqueue(queue, payload, delay, traceparent);
    addJobOperation(job);
    return job.get("id").asText();
  }

  /** Commits only while the lock is held, and otherwise fails as {@code LOCK_LOST}. */
  public synchronized void require(Lock lock) {
    checkOpen();
    locks.add(Objects.requireNonNull(lock));
  }

  synchronized void addJobOperation(ObjectNode operation) {
    checkOpen();
    jobOperations.add(operation);
  }

  /** False = a conflict. */
  synchronized boolean commit() {
    hasEnded = true;
    if (runs.waitForOthers(writes.keySet().stream().filter(rows::containsKey).toList())) {
      return false;
    }
    List<ObjectNode> operations = new ArrayList<>();
    for (Lock lock : locks) {
      if (lock.lease.site.isLeft) {
        throw new KvException(Kind.LOCK_LOST, "another site has become the primary");
      }
      site = site == null ? lock.lease.site : site;
      operations.add(Json.operation("check", lock.name).put("revision", lock.token()));
    }
    writes.values().forEach(operations::addAll);
    operations.addAll(jobOperations);
    return send(operations);
  }

  /** False = a conflict: the function may have failed on reads from different moments. */
  synchronized boolean abort(Throwable error) {
    hasEnded = true;
    Kind kind = error instanceof KvException ? ((KvException) error).kind() : Kind.INVALID;
    try {
      return kind == Kind.INVALID || kind == Kind.WRONG_VALUE
          ? send(List.of())
          : kind != Kind.CONFLICT;
    } catch (KvException unchecked) {
      return true;
    }
  }

  private boolean send(List<ObjectNode> operations) {
    String turn = runs.turn;
    runs.turn = null;
    if (operations.isEmpty() && turn == null && !hasScanned && rows.size() <= 1) {
      return true;
    }
    ObjectNode body = Json.object().put("turn", turn).set("proofs", proofs);
    body.withArray("operations").addAll(operations);
    Call call =
        operations.isEmpty() ? new Call("/v1/transact?", body) : Call.write("/v1/transact?", body);
    JsonNode problem;
    try {
      problem = run(call).path("problem");
    } catch (KvException error) {
      if (error.kind() != Kind.CONFLICT) {
        throw error;
      }
      return false;
    }
    if (Json.is(problem, "kind", "condition_failed")) {
      List<Bytes> failed =
          Json.stream(problem.path("failed")).map(one -> Json.bytesIn(one, "key")).toList();
      throw locks.stream()
          .filter(lock -> failed.contains(lock.name))
          .findAny()
          .map(
              lock ->
                  new KvException(
                      Kind.LOCK_LOST, "the lock '" + lock.name + "' has expired or was released"))
          .orElse(
              new KvException(
                  Kind.CLAIM_LOST, "the job is completed already, or its claim has expired"));
    }
    runs.turn = problem.path("turn").textValue();
    return problem.isMissingNode();
  }

  private JsonNode read(ObjectNode fields) {
    JsonNode read = run(new Call("/v1/read?", fields.put("turn", runs.turn)));
    runs.turn = read.path("turn").textValue();
    proofs.add(read.get("proof"));
    return read;
  }

  private JsonNode run(Call call) {
    call.isUrgent = !proofs.isEmpty();
    call.onlySite = site;
    JsonNode result = runs.session.run(call);
    site = call.site;
    return result;
  }

  private synchronized void write(Bytes key, ObjectNode write, boolean replaces) {
    checkOpen();
    if (replaces) {
      writes.remove(key);
    }
    writes.computeIfAbsent(key, unused -> new ArrayList<>()).add(write);
  }

  private boolean isOverwritten(Bytes key) {
    return writes.containsKey(key)
        && Set.of("put", "delete").contains(writes.get(key).get(0).get("op").asText());
  }

  private Optional<Entry> afterWrites(Bytes key, Optional<Entry> stored) {
    Optional<Entry> row = stored;
    for (ObjectNode write : writes.getOrDefault(key, List.of())) {
      Bytes value =
          switch (write.get("op").asText()) {
            case "put" -> Json.bytesIn(write, "value");
            case "append" ->
                row.map(Entry::value).orElse(Bytes.EMPTY).plus(Json.bytesIn(write, "value").array);
            case "add" -> sum(key, row.map(Entry::text).orElse("0"), write.get("by").asLong());
            default -> null;
          };
      row = Optional.ofNullable(value).map(bytes -> new Entry(key, bytes, 0, 0));
    }
    return row;
  }

  private static Bytes sum(Bytes key, String digits, long by) {
    if (!digits.matches("[-+]?[0-9]{1,20}")) {
      throw new KvException(Kind.WRONG_VALUE, "the value of '" + key + "' is not an integer");
    }
    return Bytes.of(new BigInteger(digits).add(BigInteger.valueOf(by)).toString());
  }

  private void checkOpen() {
    ensure(!hasEnded, "the transaction has ended: use it only until its function returns");
  }
}
