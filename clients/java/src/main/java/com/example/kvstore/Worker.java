package com.example.kvstore;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/** Runs the jobs of a queue, through outages and denials, until it or its client is closed. */
public final class Worker implements AutoCloseable {
  private static final long POLL_MS = 10_000;
  private static final int WAITING_MAX = 100;
  private static final long LOG_MS = 60_000;

  final KvClient client;
  final String queue;
  final WorkerOptions options;
  final Work<Job> handler;

  /** The time for a shutdown has passed. */
  volatile boolean isAborted;

  private final Set<Job> running = ConcurrentHashMap.newKeySet();

  /** A job whose last write is rejected waits outside its slot, so that others can run. */
  private final Set<Job> waiting = ConcurrentHashMap.newKeySet();

  private final Thread thread = new Thread(this::run, "kvstore-worker");
  private volatile CompletableFuture<Void> freed = new CompletableFuture<>();
  private volatile boolean isClosed;
  private volatile long nextLog;

  /** The store checks the options at the first poll. */
  Worker(KvClient client, String queue, WorkerOptions options, Work<Job> handler) {
    this.client = client;
    this.queue = Bytes.checked(queue);
    this.options = options.copy();
    this.handler = Objects.requireNonNull(handler);
    poll(options.concurrency, 0);
    thread.setDaemon(false);
    thread.start();
  }

  /**
   * Takes no further jobs, and waits for those that run. After the shutdown timeout, it interrupts
   * them.
   */
  @Override
  public void close() {
    isClosed = true;
    Loop.pause(Long.MAX_VALUE, () -> !thread.isAlive() || Loop.isInterrupted());
  }

  boolean isWaiting(Job job) {
    return waiting.contains(job);
  }

  /** False = too many jobs wait already. */
  synchronized boolean tryWait(Job job) {
    if (running.contains(job) && waiting.size() < WAITING_MAX && waiting.add(job)) {
      client.crowd.leave(job);
      freed.complete(null);
    }
    return waiting.contains(job);
  }

  /**
   * Spaces and logs the retries while the cluster is unavailable, read-only or denies the worker.
   */
  void pauseAfter(KvException cause) {
    if (Loop.now() >= nextLog && !client.session.isClosed) {
      nextLog = Loop.now() + LOG_MS;
      Loop.warn(
          "the worker of " + queue + " is degraded, and will try again: " + cause.getMessage());
    }
    Loop.pause(
        ThreadLocalRandom.current().nextLong(500, 1000), () -> isAborted || Loop.isInterrupted());
  }

  private boolean isStopped() {
    return isClosed || isAborted || client.session.isClosed;
  }

  private synchronized int freeCount() {
    freed = new CompletableFuture<>();
    return options.concurrency - running.size() + waiting.size();
  }

  private void run() {
    try {
      while (!isStopped()) {
        int count = freeCount();
        if (count > 0) {
          poll(count, POLL_MS);
        } else {
          Loop.await(freed, POLL_MS, this::isStopped);
        }
      }
      Loop.pause(options.shutdownTimeoutMs, running::isEmpty);
    } finally {
      isAborted = true;
      Loop.pause(Long.MAX_VALUE, running::isEmpty);
    }
  }

  private void poll(int count, long waitMs) {
    var call =
        new Call("/v1/jobs?", options.json.deepCopy().put("queue", queue).put("count", count));
    call.waitUntil = Loop.now() + waitMs;
    try {
      for (JsonNode offer : client.session.run(call, this::isStopped).get("offers")) {
        var job = new Job(this, offer.get("job").asText());
        running.add(job);
        Loop.THREADS.execute(() -> runInSlot(job, offer.get("alone").asBoolean()));
      }
    } catch (KvException error) {
      if (error.kind() == Kind.INVALID) {
        throw error;
      }
      if (!isStopped()) {
        pauseAfter(error);
      }
    }
  }

  private void runInSlot(Job job, boolean wantsAlone) {
    try {
      boolean isAlone = client.crowd.enter(job, wantsAlone, this::isStopped);
      if (!isStopped()) {
        job.run(isAlone);
      }
    } catch (KvException error) {
      pauseAfter(error);
    } finally {
      client.crowd.leave(job);
      synchronized (this) {
        running.remove(job);
        waiting.remove(job);
        freed.complete(null);
      }
    }
  }
}
