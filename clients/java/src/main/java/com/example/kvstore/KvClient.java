package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URI;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.StreamSupport;

/**
 * A client of one cluster. It is thread-safe and connects with its first call, and one is enough
 * for a program. Its calls block; {@link AsyncClient} describes those on keys.
 */
public final class KvClient implements AutoCloseable {
  final Session session;
  final Crowd crowd;

  private final AsyncClient direct;
  private final AsyncClient async;
  private final boolean ownsSession;

  private KvClient(Session session, Crowd crowd, ObjectNode readFields) {
    this.session = session;
    this.crowd = crowd;
    ownsSession = readFields.isEmpty();
    direct = new AsyncClient(session, Runnable::run, readFields);
    async = new AsyncClient(session, Loop.THREADS, readFields);
  }

  /** The seeds are addresses such as {@code 10.0.0.1:7400}, separated by commas. */
  public static KvClient connect(String seeds) {
    return builder(seeds).build();
  }

  public static Builder builder(String seeds) {
    return builder(seeds, Credentials.NONE);
  }

  public static Builder builder(String seeds, Credentials credentials) {
    return new Builder().otherSite(seeds, credentials);
  }

  /** Watches and workers end, locks are lost, and calls in progress fail. */
  @Override
  public void close() {
    if (ownsSession) {
      session.close();
    }
  }

  public AsyncClient async() {
    return async;
  }

  /**
   * This client, with gets from the nearest replica, which may miss writes of so long ago. Zero is
   * linearizable. Closing the result does nothing.
   */
  public KvClient nearest(Duration maxStaleness) {
    ObjectNode readFields = Json.object().put("max_staleness_ms", maxStaleness.toMillis());
    return new KvClient(session, crowd, readFields);
  }

  public Optional<Entry> get(Bytes key) {
    return read(direct.get(key));
  }

  public Optional<String> getText(String key) {
    return get(Bytes.of(key)).map(Entry::text);
  }

  public <T> Optional<T> getJson(String key, Class<T> type) {
    return get(Bytes.of(key)).map(row -> row.value().json(type));
  }

  public boolean exists(Bytes key) {
    return read(direct.exists(key));
  }

  public List<Optional<Entry>> multiGet(List<Bytes> keys) {
    return read(direct.multiGet(keys));
  }

  public long put(String key, String value) {
    return put(Bytes.of(key), Bytes.of(value));
  }

  public long putJson(String key, Object document) {
    return put(Bytes.of(key), Bytes.ofJson(document));
  }

  public long put(Bytes key, Bytes value) {
    return put(key, value, Ttl.NONE);
  }

  public long put(Bytes key, Bytes value, Ttl ttl) {
    return write(() -> direct.put(key, value, ttl));
  }

  public boolean compareAndPut(Bytes key, Expected expected, Bytes value, Ttl ttl) {
    return write(() -> direct.compareAndPut(key, expected, value, ttl));
  }

  public Optional<Bytes> getAndPut(Bytes key, Bytes value) {
    return write(() -> direct.getAndPut(key, value));
  }

  public void delete(String key) {
    delete(Bytes.of(key));
  }

  public void delete(Bytes key) {
    write(() -> direct.delete(key));
  }

  public boolean compareAndDelete(Bytes key, Expected expected) {
    return write(() -> direct.compareAndDelete(key, expected));
  }

  public void deleteRange(Range range) {
    write(() -> direct.deleteRange(range));
  }

  public void multiPut(Map<Bytes, Bytes> rows, Ttl ttl) {
    write(() -> direct.multiPut(rows, ttl));
  }

  public void multiDelete(List<Bytes> keys) {
    write(() -> direct.multiDelete(keys));
  }

  public long count(Range range) {
    return read(direct.count(range));
  }

  public boolean touch(Bytes key, Expected expected, Duration ttl) {
    return write(() -> direct.touch(key, expected, ttl));
  }

  public long add(String key, long by) {
    return add(Bytes.of(key), by, Ttl.NONE);
  }

  public long add(Bytes key, long by, Ttl ttl) {
    return write(() -> direct.add(key, by, ttl));
  }

  public long append(Bytes key, Bytes more) {
    return write(() -> direct.append(key, more));
  }

  public long nextSequence(Bytes key, long count) {
    return write(() -> direct.nextSequence(key, count));
  }

  public long resetSequence(Bytes key, long to) {
    return write(() -> direct.resetSequence(key, to));
  }

  /** Reads a page at a time, so it is no snapshot. */
  public Iterable<Entry> scan(Scan scan) {
    return () -> scan.iterator(session);
  }

  public Page scanPage(Scan scan, String token) {
    return read(direct.scanPage(scan, token));
  }

  /** Opens a snapshot read of a range. Writes to it pause while it opens. */
  public View view(Range range) {
    return new View(session, range);
  }

  /**
   * Runs the function as a serializable transaction, again after each conflict, and returns its
   * result.
   */
  public <T> T transact(Function<Transaction, T> work) {
    return Transaction.runUntilCommitted(session, work);
  }

  /** A transaction without a result. */
  public void run(Consumer<Transaction> work) {
    transact(
        tx -> {
          work.accept(tx);
          return null;
        });
  }

  public Watch watch(Range range) {
    return new Watch(session, range);
  }

  /** Waits for a lock, and fails as {@code LOCKED} when the options' wait has passed. */
  public Lock lock(String name, LockOptions options) {
    return new Lock(session, Bytes.of(name), options);
  }

  /**
   * Runs the work in one process at a time, until it ends as the leader. Its thread is interrupted
   * when the leadership is lost, and then the process stands for election again. An interrupt of
   * the caller ends the election.
   *
   * @throws Exception the failure of the work, or an {@link InterruptedException}
   */
  public void lead(String name, LockOptions options, Work<Lock> work) throws Exception {
    Election.lead(session, Bytes.of(name), options, work);
  }

  /**
   * Tells the owner of a lock or election, and then each new one, for as long as the observer
   * returns true.
   */
  public void observeLeader(String name, Predicate<Optional<String>> observer) {
    try (Watch watch = watch(Range.between(Bytes.of(name), Bytes.of(name + "\0")))) {
      for (Changes changes : watch) {
        Changes.Change last =
            StreamSupport.stream(changes.spliterator(), false).reduce(null, (one, next) -> next);
        if (last != null
            && !observer.test(
                Optional.of(last)
                    .filter(one -> one.type() == Changes.Type.PUT)
                    .map(one -> one.value().toString().replaceFirst(" #[0-9a-f]{16}$", "")))) {
          return;
        }
      }
    }
  }

  public String enqueue(String queue, Bytes payload) {
    return enqueue(queue, payload, Duration.ZERO, null);
  }

  public String enqueue(String queue, Bytes payload, Duration delay, String traceparent) {
    return write(() -> direct.enqueue(queue, payload, delay, traceparent));
  }

  /** The worker keeps the JVM alive until it is closed. */
  public Worker startWorker(String queue, WorkerOptions options, Work<Job> handler) {
    return new Worker(this, queue, options, handler);
  }

  static <T> T read(CompletableFuture<T> future) {
    if (!Loop.await(future)) {
      throw new KvException(Kind.INTERRUPTED, "the call was interrupted");
    }
    return Loop.join(future);
  }

  private static <T> T write(Supplier<CompletableFuture<T>> start) {
    if (Loop.isInterrupted()) {
      throw new KvException(Kind.INTERRUPTED, "the call was interrupted");
    }
    CompletableFuture<T> future = start.get();
    if (!Loop.await(future)) {
      throw new KvException(Kind.IN_DOUBT, "the write was interrupted, and may still take effect");
    }
    return Loop.join(future);
  }

  /** The settings of a client. */
  public static final class Builder {
    private final Map<URI, Credentials> seeds = new LinkedHashMap<>();
    private long timeoutMs = 10_000;
    private boolean anySite;

    private Builder() {}

    /**
     * The seeds of a site that needs other credentials. Those of sites with the same ones can be
     * given together.
     */
    public Builder otherSite(String addresses, Credentials credentials) {
      for (String seed : String.valueOf(addresses).strip().split("[\\s,]+")) {
        URI uri =
            seed.matches("([\\w.-]+|\\[[0-9a-fA-F:.]+]):[0-9]{1,5}")
                ? URI.create("//" + seed)
                : null;
        ensure(
            uri != null && uri.getPort() > 0 && uri.getPort() < 65536,
            "a seed is an address such as 10.0.0.1:7400, not '" + seed + "'");
        seeds.put(uri, Objects.requireNonNull(credentials));
      }
      return this;
    }

    /** How long a call is retried; 10 s by default. */
    public Builder timeout(Duration timeout) {
      ensure(timeout.toMillis() >= 1, "the timeout is at least 1 ms");
      timeoutMs = timeout.toMillis();
      return this;
    }

    /** Uses the one cluster of the seeds, also if it is a standby. */
    public Builder anySite() {
      anySite = true;
      return this;
    }

    public KvClient build() {
      var session = new Session(new LinkedHashMap<>(seeds), timeoutMs, anySite);
      return new KvClient(session, new Crowd(), Json.object());
    }
  }
}
