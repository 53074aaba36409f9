package com.example.kvstore;

import com.example.kvstore.KvException.Kind;
import java.time.Duration;
import java.util.concurrent.ExecutionException;

/** Runs a function under a fair lock, and again if it has lost the lock or met an outage. */
final class Election {
  private static final long PAUSE_MS = 500;

  private Election() {}

  static void lead(Session session, Bytes name, LockOptions given, Work<Lock> work)
      throws Exception {
    LockOptions options =
        new LockOptions().ttl(Duration.ofMillis(given.ttlMs)).owner(given.owner).fair();
    while (true) {
      Throwable failure;
      boolean isLost = false;
      try (Lock lock = new Lock(session, name, options)) {
        Task task = new Task().start(work, lock);
        if (!Loop.await(task, Long.MAX_VALUE, () -> lock.lease.isLost() || Loop.isInterrupted())) {
          task.interrupt();
        }
        failure = task.join();
        isLost = lock.lease.isLost();
      } catch (KvException error) {
        failure = error;
      }
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      if (failure == null && !isLost) {
        return;
      }
      if (session.isClosed) {
        throw new KvException(Kind.CLOSED, "the client is closed");
      }
      boolean mayPass =
          failure instanceof KvException known
              && (known.isOutage() || known.kind() == Kind.LOCK_LOST);
      if (!isLost && !mayPass) {
        throw failure instanceof Exception thrown ? thrown : new ExecutionException(failure);
      }
      Loop.warn(
          "the election '" + name + "' begins again: " + (isLost ? "its lock is lost" : failure));
      Thread.sleep(PAUSE_MS);
    }
  }
}
