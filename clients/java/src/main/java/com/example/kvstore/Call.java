package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** One call with its retries. Its caller sets it up, and then the loop owns it. */
final class Call {
  static final String BATCH = "/v1/batch?packed&";
  static final String RENEW = "/v1/renew?";
  static final String WATCH = "/v1/watch?";

  /**
   * A problem after a conflict, a failed condition, or a lock that is held, and otherwise the
   * result.
   */
  final CompletableFuture<JsonNode> result = new CompletableFuture<>();

  /** The last failure at each seed. */
  final Map<String, String> reasons = new LinkedHashMap<>();

  final String target;
  final byte[] body;
  String method = "POST";

  /** It keeps or ends work that has begun, and does not wait for the limit of requests. */
  boolean isUrgent;

  /** It may wait long at a healthy store, which must not look silent. */
  boolean hasHeartbeats;

  boolean isWrite;

  /** A write gets it when it is first sent. */
  String idempotencyKey;

  long firstSent;
  long timeoutMs;
  long deadline;

  /** Of a long poll. */
  Long waitUntil;

  /** If it is given, no other site may serve the call. */
  Site onlySite;

  volatile boolean isCancelled;

  /** Of the last attempt. */
  Site site;

  String token;
  Store store;
  int attemptCount;
  boolean isInDoubt;

  /** Of a watch, after its first batch. */
  Connection stream;

  Call(String target, byte[] body) {
    this.target = target;
    this.body = body;
    isUrgent = target.equals(RENEW);
  }

  Call(String target, JsonNode body) {
    this(target, Json.write(body));
  }

  /** A call that is no write has to be safe to repeat. */
  static Call write(String target, JsonNode body) {
    var call = new Call(target, body);
    call.isWrite = true;
    return call;
  }

  /** A range delete takes no idempotency key. */
  boolean isRepeatable() {
    return !method.equals("DELETE");
  }

  boolean isShared() {
    return target.equals(BATCH) || target.equals(RENEW);
  }

  boolean isLasting() {
    return waitUntil != null || target.equals(WATCH);
  }
}
