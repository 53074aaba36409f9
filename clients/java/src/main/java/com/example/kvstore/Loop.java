package com.example.kvstore;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * The one thread that owns a client's requests, sites and leases, and the threads of everything
 * that blocks.
 */
final class Loop implements Executor {
  static final System.Logger LOG = System.getLogger("kvstore");

  /** Waits look at their conditions so often. */
  static final long LOOK_MS = 50;

  static final ExecutorService THREADS = Executors.newCachedThreadPool(Loop::newThread);

  private static final long START = System.nanoTime();

  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(1, Loop::newThread);

  /** The thread ends when it has nothing to do, so a closed client can still end its calls. */
  Loop() {
    thread.setRemoveOnCancelPolicy(true);
    thread.setKeepAliveTime(10, TimeUnit.SECONDS);
    thread.allowCoreThreadTimeOut(true);
  }

  /** Monotonic milliseconds. */
  static long now() {
    return (System.nanoTime() - START) / 1_000_000;
  }

  static long backOffMs(int attempt) {
    return ThreadLocalRandom.current().nextLong(1L << Math.min(attempt + 1, 9));
  }

  static void warn(String message) {
    LOG.log(System.Logger.Level.WARNING, message);
  }

  /**
   * Returns whether the future has ended, and not the time or the wait. An interrupt stays the
   * thread's status.
   */
  static boolean await(Future<?> future, long ms, BooleanSupplier isOver) {
    boolean isInterrupted = false;
    for (long began = now(); !future.isDone() && now() - began < ms && !isOver.getAsBoolean(); ) {
      isInterrupted |= Thread.interrupted();
      try {
        future.get(Math.min(LOOK_MS, ms - (now() - began)), TimeUnit.MILLISECONDS);
      } catch (InterruptedException interrupt) {
        isInterrupted = true;
      } catch (ExecutionException | TimeoutException ended) {
        // The conditions decide.
      }
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
    return future.isDone();
  }

  static void pause(long ms, BooleanSupplier isOver) {
    await(new CompletableFuture<>(), ms, isOver);
  }

  static boolean isInterrupted() {
    return Thread.currentThread().isInterrupted();
  }

  /** Throws the failure with the stack of the thread that waits for it. */
  static <T> T join(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException error) {
      if (error.getCause() instanceof KvException) {
        throw new KvException(
            ((KvException) error.getCause()).kind(), error.getCause().getMessage());
      }
      throw error;
    }
  }

  @Override
  public void execute(Runnable task) {
    thread.execute(task);
  }

  Future<?> after(long ms, Runnable task) {
    return thread.schedule(task, ms, TimeUnit.MILLISECONDS);
  }

  Future<?> every(long ms, Runnable task) {
    return thread.scheduleWithFixedDelay(task, ms, ms, TimeUnit.MILLISECONDS);
  }

  private static Thread newThread(Runnable task) {
    var thread = new Thread(task, "kvstore");
    thread.setDaemon(true);
    return thread;
  }
}
