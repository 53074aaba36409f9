package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** One call with its retries. Its caller sets it up, and then the loop owns it. */
final class Call {
  static final String BATCH = "/v1/batch?packed&";
  static final String RENEW = "/v1/renew?";
  static final String WATCH = "/v1/watch?";
  static final String SCAN_STREAM = "/v1/scan-stream?";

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
  boolean isRepeatable = true;

  /** A write gets it when it is first sent. */
  String idempotencyKey;

  long firstSent;

  /** The value of a call of a batch, which follows the batch's JSON. */
  byte[] raw = {};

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

  /** Of a stream, after its first line. */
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

  /** A write of a batch, whose value is sent as raw bytes. */
  static Call write(ObjectNode operation, Bytes value) {
    Call call = write(BATCH, operation.put("raw", value.array.length));
    call.raw = value.array;
    return call;
  }

  /** A write that takes no idempotency key, so a copy could replace later writes. */
  static Call unrepeatedWrite(String target, byte[] body) {
    var call = new Call(target, body);
    call.isWrite = true;
    call.isRepeatable = false;
    return call;
  }

  /** Whether the caller reads the lines after the first by itself. */
  static boolean isStream(String target) {
    return target.startsWith(WATCH) || target.startsWith(SCAN_STREAM);
  }

  /**
   * Blocks until the next line of its stream. Null = the stream has ended, failed or become silent,
   * or the wait is over.
   */
  JsonNode nextLine(BooleanSupplier isOver) {
    JsonNode line = null;
    stream.movedAt = Loop.now();
    try {
      while (line == null
          && !isOver.getAsBoolean()
          && !site.isLeft
          && Loop.now() < stream.movedAt + Exchange.SILENCE_MS) {
        line = stream.next();
      }
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new KvException(KvException.Kind.INTERRUPTED, "the call was interrupted");
    }
    return line == null || line.isMissingNode() || line.has("problem") ? null : line;
  }

  int byteCount() {
    return body.length + raw.length;
  }

  boolean isShared() {
    return target.equals(BATCH) || target.equals(RENEW);
  }

  boolean isLasting() {
    return waitUntil != null || target.equals(WATCH);
  }
}
