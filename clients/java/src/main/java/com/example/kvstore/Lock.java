package com.example.kvstore;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** A lock that is held, and renewed in the background. It belongs to no thread. */
public final class Lock implements AutoCloseable {
  private static final long OUTAGE_MS = 500;

  // The first poll is short. Its end shows that a store is reachable, and brings the ticket.
  private static final long FIRST_POLL_MS = 1000;
  private static final long POLL_MS = 30_000;

  final Bytes name;
  Lease lease;

  private final Session session;
  private final ObjectNode fields;
  private final long ttlMs;
  private final boolean isFair;
  private long token;
  private String ticket;

  /** It may yet take the lock. */
  private Call openPoll;

  private Boolean wasHeld;

  /** Waits for it. */
  Lock(Session session, Bytes name, LockOptions options) {
    this.session = session;
    this.name = name;
    ttlMs = options.ttlMs;
    isFair = options.isFair;
    fields =
        Json.with(Json.object(), "key", name)
            .put("owner", options.owner)
            .put("holder", Json.randomHex(8));
    try {
      pollUntilHeld(Loop.now() + options.waitMs);
    } catch (KvException error) {
      giveUp();
      throw error.isInDoubt() && Loop.isInterrupted()
          ? new KvException(Kind.INTERRUPTED, "the wait for a lock was interrupted")
          : error;
    }
  }

  /** The fencing token, which increases with every acquisition. */
  public long token() {
    return token;
  }

  /** False as soon as another caller may hold the lock. */
  public boolean isHeld() {
    return lease.isHeld();
  }

  /**
   * Completes with the reason if the lock is lost. After a pause of the process, {@link #isHeld}
   * knows that sooner.
   */
  public CompletionStage<String> lost() {
    return lease.lost.thenApplyAsync(why -> why, Loop.THREADS);
  }

  /**
   * Returns whether the lock was held until now. If no store is reachable, the lock expires by
   * itself.
   */
  public synchronized boolean release() {
    if (wasHeld == null) {
      boolean isHeld = lease.isHeld();
      lease.stop();
      wasHeld =
          unlock(true)
              .handle(
                  (result, error) ->
                      error != null || lease.site.isLeft
                          ? isHeld
                          : result.get("applied").asBoolean())
              .join();
    }
    return wasHeld;
  }

  @Override
  public void close() {
    release();
  }

  private void pollUntilHeld(long deadline) {
    for (long pollMs = FIRST_POLL_MS; ; ) {
      var sent = new Lease.Clocks();
      long until = Math.min(deadline, Loop.now() + pollMs);
      Call call = newPoll(until, until < deadline);
      String why;
      try {
        JsonNode result = session.run(call);
        ticket = result.path("problem").path("ticket").textValue();
        why = result.path("problem").path("detail").asText("acquiring it took longer than its TTL");
        if (result.has("token")) {
          openPoll = call;
          if (!call.site.isLeft && sent.msLeft(ttlMs) > (pollMs == 0 ? 0 : ttlMs / 3.0)) {
            token = result.get("token").asLong();
            lease =
                new Lease(
                    session,
                    call.site,
                    ttlMs,
                    fields.deepCopy().put("op", "renew_lock").put("ttl_ms", ttlMs),
                    sent);
            return;
          }
          if (pollMs > 0) {
            // After a long wait, little of the TTL is sure. Another poll finds the lock, and renews
            // it.
            pollMs = 0;
            continue;
          }
        }
      } catch (KvException error) {
        openPoll = call.isInDoubt ? call : openPoll;
        if (!error.isOutage() || pollMs == FIRST_POLL_MS || Loop.isInterrupted()) {
          throw error;
        }
        why = error.getMessage();
        Loop.pause(OUTAGE_MS, Loop::isInterrupted);
      }
      if (until >= deadline || Loop.now() >= deadline) {
        throw new KvException(Kind.LOCKED, "the lock '" + name + "' is not free: " + why);
      }
      pollMs = POLL_MS;
    }
  }

  private Call newPoll(long until, boolean stays) {
    Call call =
        Call.write(
            "/v1/acquire?",
            fields
                .deepCopy()
                .put("ttl_ms", ttlMs)
                .put("fair", isFair)
                .put("ticket", ticket)
                .put("stays", stays));
    call.waitUntil = until;
    return call;
  }

  /**
   * The last poll is sent again without a wait. That ends its ticket, and no copy takes the lock
   * after it.
   */
  private void giveUp() {
    if (openPoll != null || ticket != null) {
      Call last = newPoll(0, false);
      if (openPoll != null) {
        last.idempotencyKey = openPoll.idempotencyKey;
        last.firstSent = openPoll.firstSent;
      }
      Loop.await(
          session
              .start(last)
              .handle((result, error) -> result)
              .thenCompose(result -> unlock(false)),
          1000,
          () -> false);
    }
  }

  /**
   * No lease ends during maintenance or an outage. So the delete of a held lock is repeated in the
   * background.
   */
  private CompletableFuture<JsonNode> unlock(boolean repeats) {
    Call call = Call.write(Call.RENEW, fields.deepCopy().put("op", "unlock"));
    call.timeoutMs = Math.min(ttlMs / 2, session.timeoutMs);
    return session
        .start(call)
        .whenComplete(
            (result, error) -> {
              if (repeats && error instanceof KvException known && known.isOutage()) {
                session.loop.after(OUTAGE_MS, () -> unlock(true));
              }
            });
  }
}
