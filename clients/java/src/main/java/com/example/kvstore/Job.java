package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * One attempt at a job. Returning from its handler completes it, and throwing fails the attempt.
 * The handler's thread is interrupted when the claim is lost, at its timeout, or when the time for
 * a shutdown has passed.
 */
public final class Job {
  private static final int ERROR_LENGTH_MAX = 2000;

  private final Worker worker;
  private final Session session;
  private final String handle;
  private final Task task = new Task();
  private JsonNode claimed;
  private Lease lease;
  private volatile boolean isCompleted;
  private volatile boolean isPostponed;

  /** Why the handler's last call to complete the job has failed. */
  private volatile Throwable completionFailure;

  Job(Worker worker, String handle) {
    this.worker = worker;
    this.handle = handle;
    session = worker.client.session;
  }

  /** All attempts share it, so pass it to other systems as an idempotency key. */
  public String id() {
    return claimed.get("id").asText();
  }

  public int attempt() {
    return claimed.get("attempt").asInt();
  }

  public Bytes payload() {
    return Json.bytesIn(claimed, "value");
  }

  public Optional<String> traceparent() {
    return Optional.ofNullable(claimed.path("traceparent").textValue());
  }

  /**
   * Completes the job in one transaction with the function's writes, which therefore commit exactly
   * once. The function runs again after a conflict, an outage or a rejection by a quota, for as
   * long as the claim holds.
   */
  public void complete(Consumer<Transaction> work) {
    for (KvException doubt = null; ; ) {
      try {
        lease.isEnding = true;
        worker.client.run(
            tx -> {
              tx.addJobOperation(operation("complete"));
              work.accept(tx);
            });
        isCompleted = true;
        lease.stop();
        return;
      } catch (KvException error) {
        lease.isEnding = false;
        doubt = doubt == null && error.isInDoubt() ? error : doubt;
        isPostponed = error.isRejection() && !task.isInterrupted() && !worker.tryWait(this);
        boolean mayRetry =
            (error.isOutage() || error.isRejection() || error.kind() == Kind.CONFLICT)
                && !isPostponed;
        if (mayRetry && !task.isInterrupted()) {
          worker.pauseAfter(error);
        }
        if (!mayRetry || task.isInterrupted()) {
          // If the job is gone now, the run that is in doubt may have completed it.
          completionFailure = doubt == null ? error : doubt;
          throw doubt == null ? error : doubt;
        }
      } catch (Throwable error) {
        lease.isEnding = false;
        completionFailure = error;
        throw error;
      }
    }
  }

  /**
   * The course of the attempt: the claim, the handler with its lease, and the call that records its
   * outcome.
   */
  void run(boolean isAlone) {
    var sent = new Lease.Clocks();
    var claim = new Call(Call.BATCH, operation("claim").put("alone", isAlone));
    try {
      claimed = session.run(claim);
    } catch (KvException error) {
      if (error.kind() == Kind.UNAVAILABLE) {
        end(operation("release")); // The claim may be in doubt.
      }
      throw error;
    }
    if (Json.is(claimed, "outcome", "dead")) {
      Loop.warn(this + " is a dead letter: it is malformed or has no attempt left");
    }
    if (!Json.is(claimed, "outcome", "claimed")) {
      return;
    }
    lease =
        new Lease(
            session,
            claim.site,
            worker.options.json.get("claim_ttl_ms").asLong(),
            operation("renew_job"),
            sent);
    if (!lease.isHeld() || worker.isAborted) {
      lease.stop();
      end(operation("release"));
      return;
    }
    task.start(worker.handler, this);
    try {
      record(supervise());
    } finally {
      // A handler that continues after its timeout only keeps its slot.
      task.join();
    }
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + worker.queue;
  }

  /**
   * Returns why the attempt has failed, or null. A handler that swallows the failure of its
   * completion has failed.
   */
  private String supervise() {
    long began = Loop.now();
    boolean hasEnded =
        Loop.await(
            task,
            Long.MAX_VALUE,
            () -> {
              if (lease.isLost() || worker.isAborted) {
                task.interrupt();
              }
              // A handler whose completion waits has done its work.
              return Loop.now() - began > worker.options.handlerTimeoutMs
                  && !worker.isWaiting(this);
            });
    if (!hasEnded) {
      task.interrupt();
      return "the handler did not end within its timeout of "
          + worker.options.handlerTimeoutMs
          + " ms";
    }
    Throwable failure = task.join() != null || isCompleted ? task.join() : completionFailure;
    if (failure == null) {
      return null;
    }
    var trace = new StringWriter();
    failure.printStackTrace(new PrintWriter(trace));
    String text = trace.toString();
    return new String(
        text.substring(0, Math.min(text.length(), ERROR_LENGTH_MAX)).getBytes(UTF_8), UTF_8);
  }

  /** A handler that returns after its interrupt may not have done its work. */
  private void record(String failure) {
    boolean isLost = lease.isLost();
    lease.stop();
    if (isCompleted) {
      if (failure != null) {
        Loop.warn("the handler failed after completing " + this + ": " + failure);
      }
    } else if (failure == null && !task.isInterrupted()) {
      end(operation("complete"));
    } else if (worker.isAborted || (isLost && lease.isUnconfirmed)) {
      end(operation("release"));
    } else {
      String outcome =
          end(
              isPostponed
                  ? operation("postpone")
                  : isLost ? operation("expire") : operation("fail").put("error", failure));
      Loop.warn(
          "an attempt at "
              + this
              + " failed ("
              + outcome
              + "): "
              + (failure == null ? "its claim has expired" : failure));
    }
  }

  /** The call is safe to repeat, so an outage does not make the job run again. */
  private String end(ObjectNode operation) {
    while (true) {
      try {
        return session.run(new Call(Call.BATCH, operation)).get("outcome").asText();
      } catch (KvException error) {
        if (worker.isAborted || error.kind() == Kind.INVALID || error.kind() == Kind.CLOSED) {
          throw error;
        }
        if (error.isRejection()) {
          worker.tryWait(this);
        }
        worker.pauseAfter(error);
      }
    }
  }

  private ObjectNode operation(String op) {
    return Json.object().put("op", op).put("job", handle);
  }
}
