import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The driver of bench/turns/table.py for Java, with a thread for each caller and each watcher.
 * bench/turns/README.md has its lines.
 */
final class Driver {
  /** The last key is only the end bound of the others. */
  private record Work(String operation, List<String> keys, int valueBytes, int count) {}

  private static final int ETCD_PAGE_ROWS = 10_000;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Map<String, List<String>> sets = new HashMap<>();
  private final Map<Integer, Semaphore> watched = new HashMap<>();
  private final Calls calls;
  private final Path directory;
  private final byte[] values;

  private Driver(Calls calls, Path directory) throws Exception {
    this.calls = calls;
    this.directory = directory;
    values = Files.readAllBytes(directory.resolve("values"));
  }

  public static void main(String[] words) {
    try {
      Calls calls = words[0].equals("etcd") ? new EtcdCalls(words[1]) : new KvCalls(words[1]);
      var driver = new Driver(calls, Path.of(words[2]));
      for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
        System.out.println(driver.run(lines.nextLine().split(" ")));
      }
      System.exit(0);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private String run(String[] words) throws Exception {
    if (!sets.containsKey(words[1])) {
      sets.put(words[1], Files.readAllLines(directory.resolve(words[1])));
    }
    var work =
        new Work(
            words[0], sets.get(words[1]), Integer.parseInt(words[2]), Integer.parseInt(words[3]));
    long began = System.nanoTime();
    long end = began + (long) (Double.parseDouble(words[5]) * 1e9);
    Callable<Long> caller =
        () -> {
          long count = 0;
          for (; count == 0 || System.nanoTime() < end; count++) {
            step(work);
          }
          return count;
        };
    long total = 0;
    for (Future<Long> count :
        threads.invokeAll(Collections.nCopies(Integer.parseInt(words[4]), caller))) {
      total += count.get();
    }
    return total + " " + (System.nanoTime() - began) / 1e9;
  }

  private void step(Work work) throws Exception {
    if (work.operation.equals("watch")) {
      notifyWatchers(work.keys.get(0) + "/" + work.count, work.count);
      return;
    }
    int first = ThreadLocalRandom.current().nextInt(work.keys.size() - work.count);
    String key = work.keys.get(first);
    String end = work.keys.get(first + work.count);
    switch (work.operation) {
      case "get" -> check(calls.get(key), work.valueBytes);
      case "put" -> calls.put(key, valueAt(work, first));
      case "compare_and_put" -> check(calls.compareAndPut(key, valueAt(work, first)) ? 1 : 0, 1);
      case "delete" -> calls.delete(key);
      case "add" -> calls.add(key);
      case "lock" -> calls.lock(key + "/lock");
      case "count" -> check(calls.count(key, end), work.count);
      case "delete_range" -> calls.deleteRange(key, end);
      case "scan", "reverse", "keys" -> scan(work, first);
      default -> stepSpread(work, first);
    }
  }

  private void scan(Work work, int first) throws Exception {
    List<String> bounds = new ArrayList<>();
    for (int place = first; place < first + work.count; place += ETCD_PAGE_ROWS) {
      bounds.add(work.keys.get(place));
    }
    bounds.add(work.keys.get(first + work.count));
    boolean isKeysOnly = work.operation.equals("keys");
    long read = calls.scan(bounds, work.operation.equals("reverse"), isKeysOnly);
    check(read, work.count * (isKeysOnly ? 1L : 1L + work.valueBytes));
  }

  private void stepSpread(Work work, int first) throws Exception {
    int rowCount = work.keys.size() - 1;
    Map<String, byte[]> rows = new LinkedHashMap<>();
    for (int number = 0; number < work.count; number++) {
      int place = (first + number * (rowCount / work.count)) % rowCount;
      rows.put(work.keys.get(place), valueAt(work, place));
    }
    List<String> keys = List.copyOf(rows.keySet());
    switch (work.operation) {
      case "multi_get" -> check(calls.multiGet(keys), (long) work.count * work.valueBytes);
      case "multi_put" -> calls.multiPut(rows);
      case "batch" -> calls.transact(List.of(), rows);
      default -> calls.transact(keys, rows);
    }
  }

  /** Puts the key, and waits until all its watchers have the change. */
  private void notifyWatchers(String key, int watchers) throws Exception {
    if (!watched.containsKey(watchers)) {
      var seen = new Semaphore(0);
      var changes = new AtomicLong();
      Runnable onChange = () -> seen.release(changes.incrementAndGet() % watchers == 0 ? 1 : 0);
      watched.put(watchers, seen);
      for (int left = watchers; left > 0; left--) {
        var established = new CountDownLatch(1);
        threads.submit(
            () -> {
              calls.watch(key, established::countDown, onChange);
              return null;
            });
        established.await();
      }
    }
    calls.put(key, new byte[] {'!'});
    watched.get(watchers).acquire();
  }

  private byte[] valueAt(Work work, int place) {
    int start = (int) (place * 8191L % (values.length - work.valueBytes));
    return Arrays.copyOfRange(values, start, start + work.valueBytes);
  }

  private static void check(long found, long expected) {
    if (found != expected) {
      throw new IllegalStateException("the result is " + found + ", not " + expected);
    }
  }
}
