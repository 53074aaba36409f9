import com.example.kvstore.Bytes;
import com.example.kvstore.Entry;
import com.example.kvstore.KvClient;
import com.example.kvstore.Range;
import com.example.kvstore.Scan;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/**
 * Load SEEDS KEYS VALUE_BYTES: the loads of the Java library, with a thread for each caller. It
 * obeys the lines of DrivenLoad.cs.
 */
final class Load {
  private static final int BUCKETS_PER_DOUBLING = 32;
  private static final int SCAN_ROWS = 100;
  private static final int FILL_ROWS = 50;

  private final AtomicLongArray latencies = new AtomicLongArray(32 * BUCKETS_PER_DOUBLING);
  private final List<Bytes> keys = new ArrayList<>();
  private final List<Thread> callers = new ArrayList<>();
  private final KvClient kv;
  private final byte[] filler;
  private volatile boolean stops;

  private Load(String seeds, int keyCount, int valueBytes) {
    kv = KvClient.builder(seeds).timeout(Duration.ofMinutes(1)).build();
    filler = new byte[valueBytes - 16];
    ThreadLocalRandom.current().nextBytes(filler);
    long step = BigInteger.ONE.shiftLeft(64).divide(BigInteger.valueOf(keyCount)).longValue();
    for (int number = 0; number < keyCount; number++) {
      keys.add(Bytes.of(ByteBuffer.allocate(16).putLong(step * number).array()));
    }
  }

  public static void main(String[] words) throws InterruptedException {
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, error) -> {
          error.printStackTrace();
          System.exit(1);
        });
    var load = new Load(words[0], Integer.parseInt(words[1]), Integer.parseInt(words[2]));
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      System.out.println(load.obey(lines.nextLine().split(" ")));
    }
  }

  private List<Long> obey(String[] words) throws InterruptedException {
    if (words[0].equals("take")) {
      return IntStream.range(0, latencies.length())
          .mapToObj(bucket -> latencies.getAndSet(bucket, 0))
          .toList();
    }
    stops = true;
    while (!callers.isEmpty()) {
      callers.remove(0).join();
    }
    stops = false;
    for (int first = 0; words[0].equals("fill") && first < keys.size(); first += FILL_ROWS) {
      putAll(keys.subList(first, Math.min(first + FILL_ROWS, keys.size())));
    }
    while (words.length > 1 && callers.size() < Integer.parseInt(words[1])) {
      callers.add(new Thread(() -> call(words[0])));
    }
    callers.forEach(Thread::start);
    return List.of();
  }

  private void call(String kind) {
    while (!stops) {
      long began = System.nanoTime();
      step(kind, ThreadLocalRandom.current().nextInt(keys.size() - SCAN_ROWS));
      double doublings = Math.log((System.nanoTime() - began) / 1000.0) / Math.log(2);
      latencies.incrementAndGet((int) (BUCKETS_PER_DOUBLING * doublings));
    }
  }

  private void step(String kind, int number) {
    Bytes key = keys.get(number);
    switch (kind) {
      case "put" -> kv.put(key, valueFor(key));
      case "get" -> check(kv.get(key).orElseThrow(), key);
      case "apart" -> putAll(List.of(key, keys.get((number + keys.size() / 2) % keys.size())));
      default -> {
        int next = number;
        for (Entry row : kv.scan(Scan.of(Range.startingAt(key)).limit(SCAN_ROWS))) {
          check(row, keys.get(next++));
        }
      }
    }
  }

  private void putAll(List<Bytes> some) {
    kv.run(tx -> some.forEach(key -> tx.put(key, valueFor(key))));
  }

  private Bytes valueFor(Bytes key) {
    return Bytes.of(ByteBuffer.allocate(16 + filler.length).put(key.toArray()).put(filler).array());
  }

  private void check(Entry row, Bytes key) {
    if (!row.value().equals(valueFor(key))) {
      throw new IllegalStateException("a value is not what was written");
    }
  }
}
