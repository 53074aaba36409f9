package com.example.kvstore;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Calls: shared requests, their limit, and retries that take effect once. Its state belongs to the
 * loop.
 */
final class Session {
  /** What the calls of a shared request have in common. */
  private record Subject(String target, Site site, String token) {}

  // A shared request waits so long for each one in flight. So calls to an unavailable region take
  // few connections.
  private static final long LINGER_MS = 1;

  // A shorter attempt could time out, and replace a store's definite error with doubt.
  private static final long LAST_ATTEMPT_MS = 500;

  final Loop loop = new Loop();
  final Sites sites;

  /** A line for each key that a transaction commits. Any thread uses it, under its monitor. */
  final Map<Bytes, KeyTurn.Line> updates = new HashMap<>();

  /** The places for streams of scans. Any thread uses it. */
  final Semaphore streams = new Semaphore(ScanReader.STREAMS_MAX);

  final long timeoutMs;
  volatile boolean isClosed;

  private final Gate requests = new Gate();
  private final Map<Subject, Exchange> gathering = new HashMap<>();
  private int lastCallCount;
  private volatile long clockOffsetMs;

  Session(Map<URI, Credentials> seeds, long timeoutMs, boolean anySite) {
    this.timeoutMs = timeoutMs;
    sites = new Sites(loop, seeds, anySite);
  }

  void close() {
    isClosed = true;
    loop.execute(sites::close);
  }

  /** For any thread. The result completes on the loop. */
  CompletableFuture<JsonNode> start(Call call) {
    call.timeoutMs = call.timeoutMs == 0 ? timeoutMs : call.timeoutMs;
    call.deadline =
        Math.max(Loop.now(), call.waitUntil == null ? 0 : call.waitUntil) + call.timeoutMs;
    call.firstSent =
        call.firstSent == 0 ? System.currentTimeMillis() + clockOffsetMs : call.firstSent;
    loop.execute(() -> attempt(call));
    return call.result;
  }

  /** Blocks. The call is cancelled when the wait is over. */
  JsonNode run(Call call, BooleanSupplier isOver) {
    call.isCancelled = isOver.getAsBoolean();
    call.isCancelled = !Loop.await(start(call), Long.MAX_VALUE, isOver);
    return Loop.join(call.result);
  }

  /** Blocks. An interrupt cancels the call. */
  JsonNode run(Call call) {
    call.isCancelled = Loop.isInterrupted();
    call.isCancelled = !Loop.await(start(call));
    return Loop.join(call.result);
  }

  boolean isOver(Call call) {
    return isClosed || call.isCancelled || Loop.now() >= call.deadline;
  }

  void onFailure(Call call, JsonNode problem) {
    boolean isFinal = Json.is(problem, "retry", "never");
    boolean isNotPrimary = Json.is(problem, "site", "not_primary");
    if (Json.is(problem, "retry", "elsewhere") && call.store != null && !isOver(call)) {
      call.site.movePast(call.store);
      sites.survey();
    }
    if (call.isInDoubt && !Json.is(problem, "kind", "wrong_value")) {
      if (isFinal || isNotPrimary || !call.isRepeatable) {
        giveUp(call);
        return;
      }
    } else if (Json.is(problem, "kind", "first_sent")) {
      call.firstSent = problem.path("cluster_unix_ms").asLong();
      clockOffsetMs = call.firstSent - System.currentTimeMillis();
      call.idempotencyKey = null;
    } else if (isFinal || (isNotPrimary && sites.anySite)) {
      KvException error = KvException.of(problem);
      if (error.kind() != Kind.DENIED
          || call.site.current.credentials.currentToken(0).equals(call.token)) {
        call.result.completeExceptionally(error);
        return;
      }
    }
    long due =
        Loop.now() + problem.path("retry_after_ms").asLong() + Loop.backOffMs(++call.attemptCount);
    boolean isLast =
        problem.has("status")
            && call.deadline - due < Math.min(LAST_ATTEMPT_MS, call.timeoutMs / 8);
    attemptAt(call, isLast ? call.deadline : due);
  }

  private void attemptAt(Call call, long due) {
    if (isOver(call) || Loop.now() >= due) {
      attempt(call);
    } else {
      loop.after(Math.min(due - Loop.now(), Loop.LOOK_MS), () -> attemptAt(call, due));
    }
  }

  private void attempt(Call call) {
    if (isOver(call)) {
      giveUp(call);
    } else if (call.isInDoubt) {
      // It keeps its site and its token: elsewhere, or as another user, it would be applied again.
      submit(call);
    } else if (sites.site == null || sites.refusal != null) {
      sites
          .survey()
          .thenRun(
              () -> {
                if (sites.refusal != null) {
                  call.result.completeExceptionally(sites.refusal);
                } else {
                  attemptAt(call, Loop.now() + (sites.site == null ? 100 : 0));
                }
              });
    } else if (call.onlySite != null && call.onlySite.isLeft) {
      call.result.completeExceptionally(
          new KvException(Kind.CONFLICT, "another site has become the primary"));
    } else {
      call.site = sites.site;
      call.token = call.site.current.credentials.currentToken(Credentials.TOKEN_AGE_MS);
      submit(call);
    }
  }

  private void giveUp(Call call) {
    String why =
        call.reasons.isEmpty()
            ? sites.whyNoSite()
            : call.reasons.entrySet().stream()
                .map(one -> one.getKey() + ": " + one.getValue())
                .collect(Collectors.joining("; "));
    KvException error;
    if (call.isInDoubt) {
      error = new KvException(Kind.IN_DOUBT, "the write may have taken effect: " + why);
    } else if (isClosed) {
      error = new KvException(Kind.CLOSED, "the client is closed");
    } else if (call.isCancelled) {
      error = new KvException(Kind.INTERRUPTED, "the call was interrupted");
    } else {
      error =
          new KvException(
              Kind.UNAVAILABLE,
              "no store served the request within " + call.timeoutMs + " ms: " + why);
    }
    call.result.completeExceptionally(error);
  }

  private void submit(Call call) {
    var subject = new Subject(call.target, call.site, call.token);
    Exchange earlier = gathering.get(subject);
    if (earlier != null && earlier.hasRoomFor(call)) {
      earlier.join(call);
      if (requests.count == 0) {
        sendIfGathered(earlier);
      }
      return;
    }
    var exchange = new Exchange(this, call);
    exchange.join(call);
    if (call.isShared()) {
      gathering.put(subject, exchange);
      int count = call.isUrgent ? Math.min(requests.count, 1) : requests.count;
      if (count == 0) {
        sendIfGathered(exchange);
      }
      if (!exchange.gathered.isDone()) {
        loop.after(Math.max(count, 1) * LINGER_MS, () -> exchange.gathered.complete(null));
      }
      exchange.gathered.thenRunAsync(() -> send(exchange, subject), loop);
    } else if (call.isLasting()) {
      exchange.begin();
    } else {
      send(exchange, subject);
    }
  }

  /**
   * The threads that the last request has woken come back one by one, and should share the next.
   */
  private void sendIfGathered(Exchange exchange) {
    if (exchange.callCount >= lastCallCount) {
      exchange.gathered.complete(null);
    }
  }

  private void send(Exchange exchange, Subject subject) {
    Gate.Turn turn = requests.enter(exchange.first.deadline, exchange.first.isUrgent);
    turn.thenRun(
        () -> {
          gathering.remove(subject, exchange);
          exchange.begin();
        });
    exchange.ended.thenRunAsync(
        () -> {
          gathering.remove(subject, exchange);
          requests.leave(turn, exchange);
          lastCallCount = exchange.callCount;
          gathering.values().forEach(this::sendIfGathered);
        },
        loop);
  }
}
