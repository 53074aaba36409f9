package com.example.kvstore;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a number of callers in. The oldest goes first, or the newest while the oldest is short of
 * time.
 */
final class Gate {
  /** It is complete when its caller has entered. */
  static final class Turn extends CompletableFuture<Void> {
    private long lateAt;
  }

  volatile int count;
  volatile double limit;
  volatile long movedAt;

  private final Deque<Turn> waiting = new ArrayDeque<>();

  Gate(double limit) {
    this.limit = limit;
  }

  synchronized Turn enter(long deadline, boolean isUrgent) {
    var turn = new Turn();
    turn.lateAt = (Loop.now() + deadline) / 2;
    if (isUrgent || count + 1 <= limit) {
      admit(turn);
    } else {
      waiting.add(turn);
    }
    return turn;
  }

  /** Ends the turn, or the wait for it. */
  synchronized void leave(Turn turn) {
    if (turn.isDone()) {
      count--;
    } else {
      waiting.remove(turn);
    }
    while (!waiting.isEmpty() && count + 1 <= limit) {
      admit(waiting.peek().lateAt < Loop.now() ? waiting.removeLast() : waiting.remove());
    }
  }

  private void admit(Turn turn) {
    count++;
    movedAt = Loop.now();
    turn.complete(null);
  }
}
