package com.example.kvstore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.example.kvstore.KvException.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** What is particular to this language. The conformance suite has the rest. */
@Timeout(180)
final class KvClientTest {
  private final KvClient kv =
      KvClient.builder(System.getenv("KVCTL_SEEDS")).timeout(Duration.ofMinutes(2)).build();
  private final String name = UUID.randomUUID().toString();
  private final Bytes key = Bytes.of(name);

  @AfterEach
  void close() {
    kv.close();
  }

  @Test
  void scansThatAreLeftEarlyKeepFewStreams() {
    Bytes value = Bytes.of(new byte[1 << 20]);
    IntStream.range(10, 40).forEach(row -> kv.put(Bytes.of(name + row), value));
    long threadCount = Thread.activeCount();

    for (int scan = 0; scan < 40; scan++) {
      Stream<Entry> rows = StreamSupport.stream(kv.scan(Scan.prefix(name)).spliterator(), false);
      assertEquals(4, rows.limit(4).count());
    }

    // A thread waits for each open response.
    assertTrue(Thread.activeCount() <= threadCount + 3 * ScanReader.STREAMS_MAX);
    kv.deleteRange(Range.prefix(name));
  }

  @Test
  void naturalMistakesAreRejectedAndWriteNothing() {
    var kept = new AtomicReference<Transaction>();
    kv.run(kept::set);
    List<Executable> mistakes =
        List.of(
            () -> kv.put(name, "\ud800"),
            () -> kv.put(key, key, Ttl.of(Duration.ZERO)),
            () -> kv.deleteRange(Range.between(key, Bytes.of(""))),
            () -> kv.deleteRange(Tuples.rangeOf()),
            () -> kv.transact(tx -> Stream.of(name).peek(one -> tx.put(one, ""))),
            () -> kept.get().put(name, ""),
            () -> kv.startWorker("a#b", new WorkerOptions(), job -> {}),
            () -> KvClient.connect(null));
    mistakes.forEach(
        mistake -> assertEquals(Kind.INVALID, assertThrows(KvException.class, mistake).kind()));
    assertThrows(
        ArithmeticException.class,
        () ->
            kv.run(
                tx -> {
                  tx.put(name, "");
                  throw new ArithmeticException();
                }));
    assertFalse(kv.exists(key));
  }

  @Test
  void clientThatCannotBeCreatedFailsItsCalls() throws Exception {
    Credentials unusable = Credentials.NONE.tls(SSLContext.getInstance("TLS"));
    try (KvClient broken =
        KvClient.builder(System.getenv("KVCTL_SEEDS"), unusable)
            .timeout(Duration.ofSeconds(1))
            .build()) {
      assertEquals(
          Kind.UNAVAILABLE, assertThrows(KvException.class, () -> broken.put(name, "")).kind());
    }
  }

  @Test
  void assertionThatFailsOnTornReadsCausesAnotherRun() {
    var runCount = new AtomicInteger();
    kv.run(
        tx -> {
          Optional<String> one = tx.getText(name);
          if (runCount.incrementAndGet() == 1) {
            kv.run(other -> List.of(name, name + "2").forEach(each -> other.put(each, "")));
          }
          assertEquals(one, tx.getText(name + "2"));
        });
    assertEquals(2, runCount.get());
  }

  @Test
  void binaryKeysAndManyRowsComeBackWhole() {
    Bytes prefix = key.plus((byte) 0xff);
    List<Bytes> keys =
        IntStream.range(0, 2500)
            .mapToObj(number -> prefix.plus((byte) (number >> 8), (byte) number))
            .toList();
    kv.run(tx -> keys.forEach(one -> tx.put(one, one)));
    try (View view = kv.view(Range.prefix(prefix))) {
      for (var rows :
          List.of(kv.multiGet(keys), view.multiGet(keys), kv.transact(tx -> tx.multiGet(keys)))) {
        assertEquals(keys, rows.stream().map(row -> row.orElseThrow().value()).toList());
      }
    }
    Iterable<Entry> scanned = kv.scan(Scan.of(Range.prefix(prefix)));
    assertEquals(
        keys, StreamSupport.stream(scanned.spliterator(), false).map(Entry::value).toList());
  }

  @Test
  void transactionReadsItsOwnWrites() {
    List.of("a", "b", "c", "d").forEach(last -> kv.put(name + last, "1"));
    kv.run(
        tx -> {
          tx.delete(name + "a");
          tx.add(name + "b", 2);
          tx.append(Bytes.of(name + "b"), Bytes.of("0"));
          tx.delete(name + "d");
          tx.put(name + "e", "dropped");
          tx.put(name + "e", "new");
          Bytes sum = Bytes.of(name + "b");
          assertEquals(Optional.empty(), tx.getText(name + "a"));
          assertEquals(0, tx.get(sum).orElseThrow().revision());
          assertEquals("30", tx.multiGet(List.of(sum, sum)).get(1).orElseThrow().text());
          assertEquals(List.of("30", "1", "new"), textsOf(tx.scan(Range.prefix(name))));
          assertEquals(List.of("30", "1"), textsOf(tx.scan(Scan.prefix(name).limit(2))));
          assertEquals(List.of("new", "1"), textsOf(tx.scan(Scan.prefix(name).reverse().limit(2))));
          assertEquals(List.of(), tx.scan(Scan.prefix(name).limit(0)));
        });
    assertEquals(List.of("30", "1", "new"), textsOf(kv.scan(Scan.prefix(name))));
  }

  @Test
  void readAfterAnAddToTextFails() {
    kv.put(name, "text");
    Executable ignoringFailures =
        () ->
            kv.run(
                tx -> {
                  tx.add(name, 1);
                  List<Executable> reads =
                      List.of(() -> tx.get(key), () -> tx.scan(Range.prefix(name)));
                  for (Executable read : reads) {
                    assertEquals(Kind.WRONG_VALUE, assertThrows(KvException.class, read).kind());
                  }
                  tx.delete(name);
                });
    assertEquals(Kind.WRONG_VALUE, assertThrows(KvException.class, ignoringFailures).kind());
    assertEquals(Optional.of("text"), kv.getText(name));
  }

  @Test
  void keyThatChangesBetweenTwoReadsCausesAnotherRun() {
    var runCount = new AtomicInteger();
    boolean isSame =
        kv.transact(
            tx -> {
              Optional<String> first = tx.getText(name);
              if (runCount.incrementAndGet() == 1) {
                kv.put(name, "");
              }
              return first.equals(tx.getText(name));
            });
    assertTrue(isSame);
  }

  @Test
  void concurrentUpdatesOfOneKeyAllCommitOnce() {
    kv.put(name, "0");
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (int count = 0; count < 32; count++) {
      updates.add(kv.async().add(key, 1, Ttl.NONE));
      updates.add(
          kv.async()
              .transact(
                  tx -> {
                    tx.put(name, "" + (Long.parseLong(tx.getText(name).orElseThrow()) + 1));
                    return null;
                  }));
    }
    updates.forEach(CompletableFuture::join);
    assertEquals("64", kv.getText(name).orElseThrow());
  }

  @Test
  void viewReadsManyPagesAndUnsortedKeys() {
    List<Bytes> keys = new ArrayList<>();
    IntStream.range(1000, 3500).forEach(number -> keys.add(Bytes.of(name + number)));
    byte[] filler = new byte[1000];
    kv.run(tx -> keys.forEach(one -> tx.put(one, one.plus(filler))));
    View view = kv.view(Range.prefix(name));
    try (view) {
      kv.deleteRange(Range.prefix(name));
      assertEquals(
          keys.stream().map(one -> one.plus(filler).toString()).toList(),
          textsOf(view.scan(Range.all())));
      Collections.shuffle(keys, new Random(1));
      assertEquals(
          keys.stream().map(one -> one.plus(filler)).toList(),
          view.multiGet(keys).stream().map(row -> row.orElseThrow().value()).toList());
      assertEquals(Optional.empty(), view.get(key));
    }
    assertEquals(Kind.INVALID, assertThrows(KvException.class, () -> view.get(key)).kind());
  }

  @Test
  void emptyMultilineAndLargeValuesComeBackWhole() {
    byte[] large = new byte[1 << 20];
    new Random(1).nextBytes(large);
    List<Bytes> values =
        List.of(Bytes.of(""), Bytes.of("\n{\"raw\":1}\n\n"), Bytes.of(large), Bytes.of("\n"));
    for (int index = 0; index < values.size(); index++) {
      kv.put(key.plus((byte) index), values.get(index), Ttl.of(Duration.ofHours(1)));
    }
    var gets =
        IntStream.range(0, values.size())
            .mapToObj(index -> kv.async().get(key.plus((byte) index)))
            .toList();
    List<Entry> scanned = kv.scanPage(Scan.prefix(name), null).rows();
    assertEquals(values, scanned.stream().map(Entry::value).toList());
    for (int index = 0; index < values.size(); index++) {
      Entry row = gets.get(index).join().orElseThrow();
      assertEquals(values.get(index), row.value());
      assertEquals(row.revision(), scanned.get(index).revision());
      assertTrue(scanned.get(index).ttl().orElseThrow().toMinutes() > 50);
    }
  }

  @Test
  void callbacksOfFuturesMayBlockAlsoAfterAFailure() {
    kv.put(name, "text");
    assertEquals(
        "text", kv.async().get(key).thenApply(row -> kv.getText(name)).join().orElseThrow());
    assertEquals(
        "text",
        kv.async()
            .add(key, 1, Ttl.NONE)
            .handle((sum, error) -> kv.getText(name))
            .join()
            .orElseThrow());
  }

  @Test
  void anInterruptEndsTheWaitForALockAndLeavesNoTicket() {
    BooleanSupplier hasTicket = () -> kv.scan(Scan.prefix(name + "#")).iterator().hasNext();
    try (Lock held = kv.lock(name, new LockOptions().ttl(Duration.ofMinutes(10)))) {
      Executable once = () -> kv.lock(name, new LockOptions().waitAtMost(Duration.ZERO));
      assertEquals(Kind.LOCKED, assertThrows(KvException.class, once).kind());
      Task waiting = new Task().start(one -> kv.lock(one, new LockOptions().fair()), name);
      Loop.pause(Long.MAX_VALUE, hasTicket);
      waiting.interrupt();
      assertEquals(Kind.INTERRUPTED, ((KvException) waiting.join()).kind());
      Loop.pause(Long.MAX_VALUE, () -> !hasTicket.getAsBoolean());
    }
  }

  @Test
  void leaderThatLosesItsLockIsInterruptedAndLeadsAgain() throws Exception {
    List<Long> tokens = new CopyOnWriteArrayList<>();
    kv.lead(
        name,
        new LockOptions().owner("me").ttl(Duration.ofSeconds(3)),
        lock -> {
          tokens.add(lock.token());
          if (tokens.size() == 1) {
            kv.observeLeader(name, owner -> !owner.equals(Optional.of("me")));
            kv.delete(name);
            Thread.sleep(600_000);
          }
          lock.release();
        });
    assertTrue(tokens.get(0) < tokens.get(1));
  }

  @Test
  void jobIsRetriedAfterFailureAndTimeoutAndShutdownCostsNoAttempt() {
    List<Integer> attempts = new CopyOnWriteArrayList<>();
    kv.enqueue(name, key);
    WorkerOptions options =
        new WorkerOptions()
            .retryDelay(Duration.ofMillis(1), Duration.ofMillis(1))
            .handlerTimeout(Duration.ofSeconds(5))
            .shutdownTimeout(Duration.ZERO);
    Work<Job> hang =
        job -> {
          attempts.add(job.attempt());
          if (attempts.size() == 1) {
            throw new IOException("\ud800");
          }
          Thread.sleep(600_000);
        };
    try (Worker worker = kv.startWorker(name, options, hang)) {
      Loop.pause(Long.MAX_VALUE, () -> attempts.size() == 3);
    }
    try (Worker worker =
        kv.startWorker(
            name,
            new WorkerOptions(),
            job -> job.complete(tx -> tx.put(name, "" + job.attempt())))) {
      Loop.pause(Long.MAX_VALUE, () -> kv.exists(key));
    }
    assertEquals(List.of(1, 2, 3), attempts);
    assertEquals("3", kv.getText(name).orElseThrow());
  }

  private static List<String> textsOf(Iterable<Entry> rows) {
    return StreamSupport.stream(rows.spliterator(), false).map(Entry::text).toList();
  }
}
