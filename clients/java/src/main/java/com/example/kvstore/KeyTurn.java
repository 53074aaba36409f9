package com.example.kvstore;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * One transaction's turn at a key, through all its runs. The transactions of a client that update
 * one key commit one after the other, since all but one would fail. Waiting here takes none of the
 * client's requests, unlike waiting at the store.
 */
final class KeyTurn implements AutoCloseable {
  // A function that has a key's turn may be slow, or may wait for one of those behind it.
  private static final long STALL_MS = 1500;

  /** The transactions that wait for one key, besides the one whose turn it is. */
  static final class Line {
    private final Deque<KeyTurn> waiting = new ArrayDeque<>();
    private volatile long movedAt = Loop.now();
  }

  private final CompletableFuture<Void> entered = new CompletableFuture<>();
  private final Map<Bytes, Line> lines;
  private final long deadline;
  private Bytes key;
  private Line line;
  private long lateAt;

  KeyTurn(Map<Bytes, Line> lines, long deadline) {
    this.lines = lines;
    this.deadline = deadline;
  }

  /** Returns whether it has waited, so that the transaction's reads are out of date. */
  boolean take(List<Bytes> updated) {
    if (key != null || updated.isEmpty()) {
      return false;
    }
    synchronized (lines) {
      key = updated.stream().filter(lines::containsKey).findFirst().orElse(updated.get(0));
      boolean isFree = !lines.containsKey(key);
      line = lines.computeIfAbsent(key, unused -> new Line());
      if (isFree) {
        return false;
      }
      lateAt = (Loop.now() + deadline) / 2;
      line.waiting.add(this);
    }
    Loop.await(
        entered,
        deadline - Loop.now(),
        () -> Loop.isInterrupted() || Loop.now() > line.movedAt + STALL_MS);
    return true;
  }

  /** The oldest goes next, or the newest while the oldest is short of time. */
  @Override
  public void close() {
    synchronized (lines) {
      if (key == null || line.waiting.remove(this)) {
        return;
      }
      Deque<KeyTurn> waiting = line.waiting;
      if (waiting.isEmpty()) {
        lines.remove(key);
        return;
      }
      KeyTurn next = waiting.peek().lateAt < Loop.now() ? waiting.removeLast() : waiting.remove();
      line.movedAt = Loop.now();
      next.entered.complete(null);
    }
  }
}
