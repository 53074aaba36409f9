import com.example.kvstore.Bytes;
import com.example.kvstore.Changes;
import com.example.kvstore.Entry;
import com.example.kvstore.Expected;
import com.example.kvstore.KvClient;
import com.example.kvstore.LockOptions;
import com.example.kvstore.Range;
import com.example.kvstore.Scan;
import com.example.kvstore.Ttl;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** This project's library. */
final class KvCalls implements Calls {
  private final KvClient kv;

  KvCalls(String seeds) {
    kv = KvClient.builder(seeds).timeout(Duration.ofMinutes(1)).build();
  }

  @Override
  public long get(String key) {
    return kv.get(Bytes.of(key)).orElseThrow().value().length();
  }

  @Override
  public void put(String key, byte[] value) {
    kv.put(Bytes.of(key), Bytes.of(value));
  }

  @Override
  public boolean compareAndPut(String key, byte[] value) {
    Bytes own = Bytes.of(value);
    return kv.compareAndPut(Bytes.of(key), Expected.value(own), own, Ttl.NONE);
  }

  @Override
  public void delete(String key) {
    kv.delete(key);
  }

  @Override
  public void add(String key) {
    kv.add(key, 1);
  }

  @Override
  public long multiGet(List<String> keys) {
    return kv.multiGet(keys.stream().map(Bytes::of).toList()).stream()
        .mapToLong(row -> row.orElseThrow().value().length())
        .sum();
  }

  @Override
  public void multiPut(Map<String, byte[]> rows) {
    Map<Bytes, Bytes> own = new LinkedHashMap<>();
    rows.forEach((key, value) -> own.put(Bytes.of(key), Bytes.of(value)));
    kv.multiPut(own, Ttl.NONE);
  }

  @Override
  public void transact(List<String> reads, Map<String, byte[]> rows) {
    kv.run(
        tx -> {
          tx.multiGet(reads.stream().map(Bytes::of).toList());
          rows.forEach((key, value) -> tx.put(Bytes.of(key), Bytes.of(value)));
        });
  }

  @Override
  public long scan(List<String> bounds, boolean isReverse, boolean isKeysOnly) {
    Scan scan = Scan.of(rangeOf(bounds.get(0), bounds.get(bounds.size() - 1)));
    long read = 0;
    for (Entry row : kv.scan(isReverse ? scan.reverse() : isKeysOnly ? scan.keysOnly() : scan)) {
      read += 1 + row.value().length();
    }
    return read;
  }

  @Override
  public long count(String start, String end) {
    return kv.count(rangeOf(start, end));
  }

  @Override
  public void deleteRange(String start, String end) {
    kv.deleteRange(rangeOf(start, end));
  }

  @Override
  public void lock(String name) {
    kv.lock(name, new LockOptions()).release();
  }

  @Override
  public void watch(String key, Runnable onEstablished, Runnable onChange) {
    for (Changes batch : kv.watch(rangeOf(key, key + "\0")).fromNow()) {
      batch.forEach(change -> onChange.run());
      if (batch.isCurrent()) {
        onEstablished.run();
      }
    }
  }

  private static Range rangeOf(String start, String end) {
    return Range.between(Bytes.of(start), Bytes.of(end));
  }
}
