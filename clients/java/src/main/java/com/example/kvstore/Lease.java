package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.concurrent.CompletableFuture;

/**
 * The holder's side of a lock or a claim. It renews itself on the loop until it is lost or stopped.
 */
final class Lease {
  // The rest of the TTL allows for clocks that run at different rates.
  private static final double TRUSTED_SHARE = 0.95;
  private static final int RENEWALS_PER_TTL = 3;

  // Timers stand still while the machine sleeps, so a holder reads its clocks at least so often.
  private static final long CLOCKS_MS = 100;

  /** When a write was first sent. */
  static final class Clocks {
    final long monotonic = Loop.now();
    final long wall = System.currentTimeMillis();

    /**
     * The monotonic clock may stand still in a sleep, and the wall clock may be set back. So both
     * count.
     */
    double msLeft(long ttlMs) {
      return ttlMs * TRUSTED_SHARE
          - Math.max(Loop.now() - monotonic, System.currentTimeMillis() - wall);
    }
  }

  /** Has the reason. */
  final CompletableFuture<String> lost = new CompletableFuture<>();

  final Site site;

  /** The cluster has not taken a renewal that was sent in time. */
  volatile boolean isUnconfirmed;

  /** The holder's own write may have deleted it. */
  volatile boolean isEnding;

  private final Session session;
  private final long ttlMs;
  private final JsonNode renewal;
  private volatile Clocks sent;
  private volatile String problem;
  private volatile boolean isStopped;
  private boolean isRenewing;

  Lease(Session session, Site site, long ttlMs, JsonNode renewal, Clocks sent) {
    this.session = session;
    this.site = site;
    this.ttlMs = ttlMs;
    this.renewal = renewal;
    this.sent = sent;
    session.loop.after(CLOCKS_MS, this::look);
  }

  boolean isHeld() {
    if (site.isLeft || session.isClosed) {
      lose(site.isLeft ? "another site has become the primary" : "the client is closed");
    } else if (sent.msLeft(ttlMs) <= 0) {
      lose(
          problem == null ? "it was not renewed within its TTL" : "its renewal failed: " + problem);
    }
    return !isStopped && !lost.isDone();
  }

  /** Unlike {@code !isHeld()}, it is false after the holder's own stop. */
  boolean isLost() {
    return !isHeld() && lost.isDone();
  }

  void stop() {
    isStopped = true;
  }

  private void lose(String why) {
    if (!isStopped) {
      lost.complete(why);
    }
  }

  /** Leases of one TTL are due at the same moments, so that their renewals share a request. */
  private void look() {
    if (isHeld()) {
      session.loop.after(CLOCKS_MS, this::look);
      if (!isRenewing
          && Loop.now() * RENEWALS_PER_TTL / ttlMs > sent.monotonic * RENEWALS_PER_TTL / ttlMs) {
        renew();
      }
    }
  }

  private void renew() {
    var began = new Clocks();
    var call = new Call(Call.RENEW, renewal);
    call.timeoutMs = Math.min(ttlMs / 2, session.timeoutMs);
    call.onlySite = site;
    isRenewing = true;
    isUnconfirmed = true;
    session
        .start(call)
        .whenCompleteAsync(
            (result, error) -> {
              isRenewing = false;
              // A response that comes after the end confirms nothing.
              if (!isHeld()) {
                return;
              }
              if (error != null && problem == null) {
                Loop.warn("the renewal of a lock or claim failed, retrying: " + error.getMessage());
              }
              problem = error == null ? null : error.getMessage();
              isUnconfirmed = error != null;
              if (error == null && result.get("applied").asBoolean()) {
                sent = began;
              } else if (error == null && !isEnding) {
                lose("its key has expired or was deleted");
              }
            },
            session.loop);
  }
}
