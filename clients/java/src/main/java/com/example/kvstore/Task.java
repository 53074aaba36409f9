package com.example.kvstore;

import java.util.concurrent.CompletableFuture;

/** Work on a thread of its own. It completes with the work's failure, or with null. */
final class Task extends CompletableFuture<Throwable> {
  private Thread thread;
  private boolean isInterrupted;

  <T> Task start(Work<T> work, T subject) {
    Loop.THREADS.execute(
        () -> {
          Throwable failure = null;
          try {
            runOn(Thread.currentThread());
            work.run(subject);
          } catch (Throwable error) {
            failure = error;
          }
          runOn(null);
          complete(failure);
        });
    return this;
  }

  synchronized void interrupt() {
    if (!isInterrupted && thread != null) {
      thread.interrupt();
    }
    isInterrupted = true;
  }

  synchronized boolean isInterrupted() {
    return isInterrupted;
  }

  private synchronized void runOn(Thread current) {
    thread = current;
    if (isInterrupted && current != null) {
      current.interrupt();
    }
  }
}
