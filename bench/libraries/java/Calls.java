import java.util.List;
import java.util.Map;

/** A read returns the bytes of its values, and a scan one more for each row. */
interface Calls {
  long get(String key) throws Exception;

  void put(String key, byte[] value) throws Exception;

  /** Puts the value if the key has it already. */
  boolean compareAndPut(String key, byte[] value) throws Exception;

  void delete(String key) throws Exception;

  void add(String key) throws Exception;

  long multiGet(List<String> keys) throws Exception;

  void multiPut(Map<String, byte[]> rows) throws Exception;

  /** Reads the keys, and puts the rows atomically if none of those has changed. */
  void transact(List<String> reads, Map<String, byte[]> rows) throws Exception;

  /** etcd gets a request for each page between the bounds. */
  long scan(List<String> bounds, boolean isReverse, boolean isKeysOnly) throws Exception;

  long count(String start, String end) throws Exception;

  void deleteRange(String start, String end) throws Exception;

  void lock(String name) throws Exception;

  /** Blocks for good. */
  void watch(String key, Runnable onEstablished, Runnable onChange) throws Exception;
}
