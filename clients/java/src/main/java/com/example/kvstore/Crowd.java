package com.example.kvstore;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * The jobs of one client, over all its queues. One that may kill the process runs alone, so the
 * crash is its own.
 */
final class Crowd {
  // A job that has waited so long for the others runs beside them.
  private static final long ALONE_WAIT_MS = 60_000;

  private final Set<Job> running = ConcurrentHashMap.newKeySet();
  private Job closedBy;

  /** Returns whether the job is alone. */
  boolean enter(Job job, boolean wantsAlone, BooleanSupplier isStopped) {
    Loop.pause(Long.MAX_VALUE, () -> isStopped.getAsBoolean() || tryEnter(job, wantsAlone));
    Loop.pause(
        wantsAlone ? ALONE_WAIT_MS : 0, () -> running.size() == 1 || isStopped.getAsBoolean());
    synchronized (this) {
      closedBy = closedBy == job && running.size() > 1 ? null : closedBy;
      return closedBy == job;
    }
  }

  synchronized void leave(Job job) {
    running.remove(job);
    closedBy = closedBy == job ? null : closedBy;
  }

  private synchronized boolean tryEnter(Job job, boolean wantsAlone) {
    if (closedBy != null) {
      return false;
    }
    closedBy = wantsAlone ? job : null;
    return running.add(job);
  }
}
