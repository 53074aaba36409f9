package com.example.kvstore;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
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

  /** Only the first task of a burst passes the lock and the heap of the timers. */
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

  private final AtomicInteger taskCount = new AtomicInteger();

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

  /** The same until an interrupt, which needs no timer. */
  static boolean await(Future<?> future) {
    try {
      future.get();
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException failed) {
      // The caller takes the failure from the future.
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
      if (error.getCause() instanceof KvException cause) {
        throw new KvException(cause.kind(), cause.getMessage());
      }
      throw error;
    }
  }

  @Override
  public void execute(Runnable task) {
    tasks.add(task);
    if (taskCount.getAndIncrement() == 0) {
      thread.execute(this::runTasks);
    }
  }

  Future<?> after(long ms, Runnable task) {
    return thread.schedule(task, ms, TimeUnit.MILLISECONDS);
  }

  Future<?> every(long ms, Runnable task) {
    return thread.scheduleWithFixedDelay(task, ms, ms, TimeUnit.MILLISECONDS);
  }

  /** Timers that are due run before the tasks that have come meanwhile. */
  private void runTasks() {
    int count = taskCount.get();
    for (int done = 0; done < count; done++) {
      try {
        tasks.remove().run();
      } catch (Throwable error) {
        LOG.log(System.Logger.Level.ERROR, "a task of the client's event loop has failed", error);
      }
    }
    if (taskCount.addAndGet(-count) > 0) {
      thread.execute(this::runTasks);
    }
  }

  private static Thread newThread(Runnable task) {
    var thread = new Thread(task, "kvstore");
    thread.setDaemon(true);
    return thread;
  }
}
