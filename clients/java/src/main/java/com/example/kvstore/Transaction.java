package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Stream;

/** One run of a transaction's function. Its writes are buffered, and its reads see them. */
public final class Transaction {
  private final Session session;
  private final NavigableMap<Bytes, List<ObjectNode>> writes = new TreeMap<>();
  private final Set<Bytes> readKeys = new HashSet<>();
  private final Set<Lock> locks = new HashSet<>();
  private final List<ObjectNode> jobOperations = new ArrayList<>();
  private final ArrayNode proofs = Json.MAPPER.createArrayNode();

  /** No other site can check its proofs (Site law). */
  private Site site;

  /** From the second run on, it reserves the keys of the run before. */
  private String turn;

  /** Only a single read of a single key is consistent without a commit. */
  private boolean needsCheck;

  /** Such a failure tells of a stored value, and has no proof. So nothing commits after it. */
  private KvException wrongValue;

  private boolean hasEnded;

  private Transaction(Session session, String turn) {
    this.session = session;
    this.turn = turn;
  }

  /** Runs the function until a run of it commits. */
  static <T> T runUntilCommitted(Session session, Function<Transaction, T> work) {
    long deadline = Loop.now() + session.timeoutMs;
    try (var keyTurn = new KeyTurn(session.updates, deadline)) {
      return runUntilCommitted(session, work, keyTurn, deadline);
    }
  }

  private static <T> T runUntilCommitted(
      Session session, Function<Transaction, T> work, KeyTurn keyTurn, long deadline) {
    String turn = null;
    for (int count = 1; ; count++) {
      var tx = new Transaction(session, turn);
      T result = null;
      boolean hasReturned = false;
      try {
        result = work.apply(tx);
        ensure(
            !(result instanceof Future || result instanceof Stream),
            "a transaction's function returns no future or stream: finish its work first");
        tx.checkReads();
        hasReturned = true;
      } catch (Throwable error) {
        if (tx.abort(error)) {
          throw error;
        }
      }
      if (hasReturned && tx.commit(keyTurn)) {
        return result;
      }
      turn = tx.turn;
      Loop.pause(count > 1 ? Loop.backOffMs(count - 2) : 0, Loop::isInterrupted);
      if (Loop.now() >= deadline) {
        throw new KvException(
            Kind.CONFLICT,
            "the timeout ended in run "
                + count
                + " of the transaction, while other writers were updating its keys");
      }
    }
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
    readKeys.addAll(keys);
    List<Optional<Entry>> found = new ArrayList<>();
    while (found.size() < keys.size()) {
      List<Bytes> asked = Json.firstKeys(keys.subList(found.size(), keys.size()));
      needsCheck = !proofs.isEmpty() || keys.size() > 1;
      for (JsonNode row : read(Json.keys(asked), new HashSet<>(asked)).get("rows")) {
        found.add(Entry.of(keys.get(found.size()), row));
      }
    }
    return found;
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
    ObjectNode range = scan.range.toJson().put("reverse", scan.isReverse);
    if (scan.limit != Long.MAX_VALUE) {
      range.put("limit", scan.limit);
    }
    ObjectNode body = Json.object();
    body.putArray("ranges").add(range);
    List<Bytes> written =
        writes.tailMap(scan.range.start).keySet().stream().takeWhile(scan.range::contains).toList();
    needsCheck = true;
    JsonNode rows = read(body, written).get("ranges").get(0).get("rows");
    return Json.stream(rows).map(row -> Entry.of(Json.bytesIn(row, "key"), row).get()).toList();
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

  private synchronized void checkReads() {
    if (wrongValue != null) {
      throw wrongValue;
    }
  }

  /** False = a conflict. */
  private synchronized boolean commit(KeyTurn keyTurn) {
    hasEnded = true;
    if (keyTurn.take(writes.keySet().stream().filter(readKeys::contains).toList())) {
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
  private synchronized boolean abort(Throwable error) {
    hasEnded = true;
    Kind kind = error instanceof KvException known ? known.kind() : Kind.INVALID;
    if (kind != Kind.INVALID && kind != Kind.WRONG_VALUE) {
      return kind != Kind.CONFLICT;
    }
    try {
      return send(List.of());
    } catch (KvException unchecked) {
      return true;
    }
  }

  private boolean send(List<ObjectNode> operations) {
    if (operations.isEmpty() && turn == null && !needsCheck) {
      return true;
    }
    ObjectNode body = Json.object().put("turn", turn).set("proofs", proofs);
    body.putArray("operations").addAll(operations);
    turn = null;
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
      throw whyFailed(problem);
    }
    turn = problem.path("turn").textValue();
    return problem.isMissingNode();
  }

  private KvException whyFailed(JsonNode problem) {
    for (JsonNode failed : problem.path("failed")) {
      Bytes key = Json.bytesIn(failed, "key");
      if (locks.stream().anyMatch(lock -> lock.name.equals(key))) {
        return new KvException(
            Kind.LOCK_LOST, "the lock '" + key + "' has expired or was released");
      }
    }
    return new KvException(
        Kind.CLAIM_LOST, "the job is completed already, or its claim has expired");
  }

  /** The store applies the buffered writes of the keys to the rows that it returns. */
  private JsonNode read(ObjectNode body, Iterable<Bytes> keys) {
    ArrayNode operations = body.putArray("operations");
    for (Bytes key : keys) {
      operations.addAll(writes.getOrDefault(key, List.of()));
    }
    var call = new Call("/v1/read?", body.put("turn", turn));
    // The copy of a read that waits for its turn could reserve the keys again after the commit.
    call.hasHeartbeats = turn != null;
    try {
      JsonNode read = run(call);
      turn = read.path("turn").textValue();
      proofs.add(read.get("proof"));
      return read;
    } catch (KvException error) {
      if (error.kind() == Kind.WRONG_VALUE) {
        wrongValue = error;
      }
      throw error;
    }
  }

  private JsonNode run(Call call) {
    call.isUrgent = !proofs.isEmpty();
    call.onlySite = site;
    JsonNode result = session.run(call);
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

  private void checkOpen() {
    ensure(!hasEnded, "the transaction has ended: use it only until its function returns");
  }
}
