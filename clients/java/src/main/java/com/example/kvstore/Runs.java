package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.example.kvstore.KvException.Kind;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Stream;

/** The runs of one transaction. */
final class Runs {
  // A function that has a key's turn may be slow, or may wait for one of those behind it.
  private static final long STALL_MS = 1500;

  final Session session;

  /** From the second run on, it reserves the keys of the run before. */
  String turn;

  private final Map<Bytes, Gate> gates;
  private final long deadline;
  private Runnable leave;

  Runs(Session session, Map<Bytes, Gate> gates) {
    this.session = session;
    this.gates = gates;
    deadline = Loop.now() + session.timeoutMs;
  }

  <T> T run(Function<Transaction, T> work) {
    try {
      for (int count = 1; ; count++) {
        var tx = new Transaction(this);
        T result = null;
        boolean hasReturned = false;
        try {
          result = work.apply(tx);
          ensure(
              !(result instanceof Future || result instanceof Stream),
              "a transaction's function returns no future or stream: finish its work first");
          hasReturned = true;
        } catch (Throwable error) {
          if (tx.abort(error)) {
            throw error;
          }
        }
        if (hasReturned && tx.commit()) {
          return result;
        }
        Loop.pause(count > 1 ? Loop.backOffMs(count - 2) : 0, Loop::isInterrupted);
        if (Loop.now() >= deadline) {
          throw new KvException(Kind.CONFLICT, "the transaction conflicted " + count + " times");
        }
      }
    } finally {
      if (leave != null) {
        leave.run();
      }
    }
  }

  /**
   * The transactions of a client that update one key commit one after the other, since all but one
   * would fail. Returns whether it has waited, so that its reads are out of date.
   */
  boolean waitForOthers(List<Bytes> updated) {
    if (leave != null || updated.isEmpty()) {
      return false;
    }
    Gate gate;
    Gate.Turn own;
    synchronized (gates) {
      Bytes key = updated.stream().filter(gates::containsKey).findFirst().orElse(updated.get(0));
      gate = gates.computeIfAbsent(key, unused -> new Gate(1));
      own = gate.enter(deadline, false);
      leave =
          () -> {
            synchronized (gates) {
              gate.leave(own);
              gates.compute(
                  key, (unused, present) -> present == gate && gate.count == 0 ? null : present);
            }
          };
      if (own.isDone()) {
        return false;
      }
    }
    Loop.await(
        own,
        deadline - Loop.now(),
        () -> Loop.isInterrupted() || Loop.now() > gate.movedAt + STALL_MS);
    return true;
  }
}
