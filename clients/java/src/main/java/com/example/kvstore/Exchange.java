package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * One request, with the copies that its silence causes. It may carry the calls of many callers, and
 * runs on the loop.
 */
final class Exchange {
  static final long SILENCE_MS = 2500;

  /** These problems are the result of a call, and no failure of its attempt. */
  static final Set<String> OUTCOMES = Set.of("conflict", "condition_failed", "locked");

  // A copy asks for heartbeats. So if it is silent too, a load balancer has given it to the same
  // frozen store.
  private static final long COPY_SILENCE_MS = 500;
  private static final int ATTEMPTS_MAX = 8;
  private static final int CALLS_MAX = 64;
  private static final int SHARED_BYTES_MAX = 128 << 10;

  /** It waits for no further calls. */
  final CompletableFuture<Void> gathered = new CompletableFuture<>();

  /** All its calls have an outcome. */
  final CompletableFuture<Void> ended = new CompletableFuture<>();

  final Call first;
  boolean wasLimited;
  long began;
  int callCount;

  private final Session session;
  private final Site site;
  private final String token;
  private final List<Call> open = new ArrayList<>();
  private final List<Attempt> attempts = new ArrayList<>();
  private final Future<?> timer;
  private final long silenceMs;
  private int byteCount;
  private Store lastStore;
  private long copyAt;

  Exchange(Session session, Call first) {
    this.session = session;
    this.first = first;
    site = first.site;
    token = first.token;
    silenceMs = Math.min(SILENCE_MS, first.timeoutMs / 2);
    timer = session.loop.every(Loop.LOOK_MS, this::look);
  }

  boolean hasRoomFor(Call call) {
    return !ended.isDone()
        && open.size() < CALLS_MAX
        && byteCount + call.byteCount() <= SHARED_BYTES_MAX;
  }

  void join(Call call) {
    open.add(call);
    callCount++;
    byteCount += call.byteCount();
    if (!hasRoomFor(call)) {
      gathered.complete(null);
    }
  }

  void begin() {
    began = Loop.now();
    endOverdue();
    if (!open.isEmpty()) {
      giveIdempotencyKeys();
      attempts.add(new Attempt(site.current));
    }
  }

  /**
   * One random number serves all writes of a request. None is kept for later, where a clone of the
   * machine would use it too.
   */
  private void giveIdempotencyKeys() {
    String random = null;
    for (int index = 0; index < open.size(); index++) {
      Call call = open.get(index);
      if (call.isWrite && call.isRepeatable && call.idempotencyKey == null) {
        random = random == null ? Json.randomHex(16) : random;
        call.idempotencyKey = random + index;
      }
    }
  }

  /** Silence never ends an attempt. A copy follows when all attempts are silent. */
  private void look() {
    endOverdue();
    if (first.isRepeatable
        && !open.isEmpty()
        && lastStore != null
        && Loop.now() >= copyAt
        && attempts.stream().allMatch(Attempt::isSilent)) {
      lastStore.dropIdleConnections();
      if (attempts.size() == ATTEMPTS_MAX) {
        attempts.get(1).onBreak(Json.problem("in_doubt", "no response in time"));
      }
      attempts.add(new Attempt(site.after(lastStore)));
    }
  }

  private void endOverdue() {
    for (Call call : List.copyOf(open)) {
      if (session.isOver(call) || (site.isLeft && (call.isLasting() || !call.isWrite))) {
        Store store = storeServing(call);
        String why =
            store == null
                ? "it waited behind others: the cluster or the network is overloaded"
                : "no response in time";
        call.isInDoubt |= call.isWrite && store != null;
        call.reasons.putIfAbsent(store == null ? "this client" : store.seed.getAuthority(), why);
        end(call, store, () -> session.onFailure(call, Json.problem("unavailable", why)));
      }
    }
  }

  /** Null = no attempt at the call is in flight. */
  private Store storeServing(Call call) {
    for (Attempt attempt : attempts) {
      if (attempt.pending.contains(call)) {
        return attempt.store;
      }
    }
    return null;
  }

  /** While another attempt may succeed, a failure does not count. */
  private void fail(List<Call> calls, JsonNode problem, Store store) {
    wasLimited |= Json.is(problem, "kind", "limited");
    for (Call call : calls) {
      if (open.contains(call)) {
        call.isInDoubt |= call.isWrite && Json.is(problem, "kind", "in_doubt");
        call.reasons.put(store.seed.getAuthority(), problem.path("detail").asText());
        boolean isFinal =
            Json.is(problem, "kind", "wrong_value")
                || (Json.is(problem, "retry", "never") && !call.isWrite);
        if (isFinal || storeServing(call) == null) {
          end(call, store, () -> session.onFailure(call, problem));
        }
      }
    }
  }

  private void end(Call call, Store store, Runnable tell) {
    open.remove(call);
    call.store = store;
    if (open.isEmpty()) {
      timer.cancel(false);
      attempts.stream()
          .filter(one -> !one.pending.isEmpty())
          .forEach(one -> one.connection.close());
      ended.complete(null);
    }
    tell.run();
  }

  private final class Attempt {
    final Store store;
    final List<Call> calls = List.copyOf(open);
    final List<Call> pending = new ArrayList<>(open);
    final Connection connection;
    final long firstSilenceMs;

    Attempt(Store store) {
      this.store = store;
      byte[] body = first.isShared() ? sharedBody() : first.body;
      boolean isCopy = !attempts.isEmpty();
      firstSilenceMs =
          isCopy && body.length < SHARED_BYTES_MAX
              ? Math.min(silenceMs, COPY_SILENCE_MS)
              : silenceMs;
      lastStore = store;
      copyAt = Loop.now() + firstSilenceMs;
      connection =
          new Connection(
              store,
              first.method,
              first.target + query(),
              headers(isCopy),
              body,
              this::onMessage,
              this::onBreak);
    }

    boolean isSilent() {
      return Loop.now()
          > connection.movedAt + (connection.hasReceived ? silenceMs : firstSilenceMs);
    }

    void onBreak(JsonNode problem) {
      attempts.remove(this);
      connection.close();
      fail(List.copyOf(pending), problem, store);
    }

    private void onMessage(JsonNode message) {
      List<Call> concerned =
          message.has("index")
              ? List.of(calls.get(message.get("index").asInt()))
              : List.copyOf(pending);
      concerned.forEach(pending::remove);
      JsonNode problem = message.get("problem");
      if (problem != null && !OUTCOMES.contains(problem.path("kind").asText())) {
        // A document without this field is not a store's.
        fail(
            concerned,
            problem.has("retry") ? problem : Json.problem("in_doubt", problem.toString()),
            store);
      } else if (!concerned.isEmpty() && open.contains(concerned.get(0))) {
        Call call = concerned.get(0);
        site.current = site.current == attempts.get(0).store ? store : site.current;
        if (Call.isStream(call.target)) {
          connection.detach();
          call.stream = connection;
        }
        end(call, store, () -> call.result.complete(message));
      }
      if (pending.isEmpty()) {
        attempts.remove(this);
      }
    }

    /** The store gives up a little earlier, so that the caller learns the reason. */
    private String query() {
      long deadline = calls.stream().mapToLong(call -> call.deadline).max().orElseThrow();
      long leftMs = Math.min(deadline - Loop.now(), first.waitUntil == null ? 60_000 : silenceMs);
      String timeout =
          first.target.equals(Call.WATCH)
              ? ""
              : "timeout_ms=" + Math.max(1, leftMs - Math.min(leftMs / 10, 250));
      return first.waitUntil == null
          ? timeout
          : timeout + "&wait_ms=" + Math.max(0, first.waitUntil - Loop.now());
    }

    private Map<String, String> headers(boolean isCopy) {
      Map<String, String> headers = new HashMap<>();
      headers.put("Kv-Cluster", site.id);
      if (!token.isEmpty()) {
        headers.put("Authorization", "Bearer " + token);
      }
      if (session.sites.anySite) {
        headers.put("Kv-Any-Site", "true");
      }
      if (isCopy || first.isLasting() || first.hasHeartbeats) {
        headers.put("Kv-Heartbeat-Ms", "1000");
      }
      if (first.idempotencyKey != null && !first.isShared()) {
        headers.put("Idempotency-Key", first.idempotencyKey);
        headers.put("Kv-First-Sent", Long.toString(first.firstSent));
      }
      return headers;
    }

    private byte[] sharedBody() {
      var body = new ByteArrayOutputStream(byteCount + 128 * calls.size());
      body.writeBytes("{\"calls\":[".getBytes(UTF_8));
      for (Call call : calls) {
        if (call != calls.get(0)) {
          body.write(',');
        }
        // The call's object stays open for further fields.
        body.write(call.body, 0, call.body.length - 1);
        if (call.idempotencyKey != null) {
          String key = ",\"idempotency_key\":\"" + call.idempotencyKey + "\"";
          body.writeBytes((key + ",\"first_sent\":" + call.firstSent).getBytes(UTF_8));
        }
        body.write('}');
      }
      body.writeBytes("]}\n".getBytes(UTF_8));
      calls.forEach(call -> body.writeBytes(call.raw));
      return body.toByteArray();
    }
  }
}
