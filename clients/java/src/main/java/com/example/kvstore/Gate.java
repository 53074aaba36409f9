package com.example.kvstore;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;

/**
 * Limits the requests in flight, on the loop. The oldest goes first, or the newest while the oldest
 * is short of time.
 */
final class Gate {
  private static final int LIMIT_MIN = 2;
  private static final int LIMIT_MAX = 128;

  /** It is complete when its request may be sent. */
  static final class Turn extends CompletableFuture<Void> {
    private long lateAt;
  }

  int count;

  private final Deque<Turn> waiting = new ArrayDeque<>();
  private double limit = LIMIT_MAX;
  private long halvedAt;

  Turn enter(long deadline, boolean isUrgent) {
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
  void leave(Turn turn, Exchange ended) {
    // Rejections cost a store time too. So its pushback halves the requests, once for all that
    // were in flight.
    if (!ended.wasLimited) {
      limit = Math.min(limit + 1 / limit, LIMIT_MAX);
    } else if (ended.began > halvedAt) {
      limit = Math.max(Math.min(limit, count) / 2, LIMIT_MIN);
      halvedAt = Loop.now();
    }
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
    turn.complete(null);
  }
}
