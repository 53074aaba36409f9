import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** etcd's JSON gateway, through the members in turn. */
final class EtcdCalls implements Calls {
  private static final ObjectMapper JSON = new ObjectMapper();

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final AtomicLong turn = new AtomicLong();
  private final String[] members;

  /** All locks use it, as in etcd's own client. */
  private final String lease;

  EtcdCalls(String addresses) throws Exception {
    members = addresses.split(",");
    lease = call("lease/grant", JSON.createObjectNode().put("TTL", 86_400)).get("ID").asText();
  }

  @Override
  public long get(String key) throws Exception {
    return bytesOf(call("kv/range", keyed(key))) - 1;
  }

  @Override
  public void put(String key, byte[] value) throws Exception {
    call("kv/put", keyed(key).put("value", value));
  }

  @Override
  public boolean compareAndPut(String key, byte[] value) throws Exception {
    ObjectNode same = keyed(key).put("target", "VALUE").put("value", value);
    return commit(JSON.createArrayNode().add(same), Map.of(key, value));
  }

  @Override
  public void delete(String key) throws Exception {
    call("kv/deleterange", keyed(key));
  }

  @Override
  public void add(String key) throws Exception {
    put(key, new byte[] {'1'});
  }

  @Override
  public long multiGet(List<String> keys) throws Exception {
    long bytes = 0;
    for (JsonNode one : read(keys)) {
      bytes += bytesOf(one.get("response_range")) - 1;
    }
    return bytes;
  }

  @Override
  public void multiPut(Map<String, byte[]> rows) throws Exception {
    transact(List.of(), rows);
  }

  @Override
  public void transact(List<String> reads, Map<String, byte[]> rows) throws Exception {
    ArrayNode unchanged = JSON.createArrayNode();
    for (JsonNode one : reads.isEmpty() ? JSON.createArrayNode() : read(reads)) {
      ObjectNode row = (ObjectNode) one.get("response_range").get("kvs").get(0);
      unchanged.add(row.retain("key", "mod_revision").put("target", "MOD"));
    }
    if (!commit(unchanged, rows)) {
      throw new IllegalStateException("a transaction has conflicted");
    }
  }

  @Override
  public long scan(List<String> bounds, boolean isReverse, boolean isKeysOnly) throws Exception {
    long bytes = 0;
    for (int done = 1; done < bounds.size(); done++) {
      int end = isReverse ? bounds.size() - done : done;
      ObjectNode page = rangeOf(bounds.get(end - 1), bounds.get(end)).put("keys_only", isKeysOnly);
      bytes += bytesOf(call("kv/range", page.put("sort_order", isReverse ? "DESCEND" : "NONE")));
    }
    return bytes;
  }

  @Override
  public long count(String start, String end) throws Exception {
    return call("kv/range", rangeOf(start, end).put("count_only", true)).get("count").asLong();
  }

  @Override
  public void deleteRange(String start, String end) throws Exception {
    call("kv/deleterange", rangeOf(start, end));
  }

  @Override
  public void lock(String name) throws Exception {
    ObjectNode wanted = JSON.createObjectNode().put("name", name.getBytes(UTF_8));
    JsonNode held = call("lock/lock", wanted.put("lease", lease));
    call("lock/unlock", JSON.createObjectNode().set("key", held.get("key")));
  }

  @Override
  public void watch(String key, Runnable onEstablished, Runnable onChange) throws Exception {
    HttpRequest create =
        requestOf("watch", JSON.createObjectNode().set("create_request", keyed(key)));
    var body = http.send(create, HttpResponse.BodyHandlers.ofInputStream()).body();
    var lines = new BufferedReader(new InputStreamReader(body, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      onEstablished.run();
      JSON.readTree(line).get("result").path("events").forEach(event -> onChange.run());
    }
  }

  private static ObjectNode keyed(String key) {
    return JSON.createObjectNode().put("key", key.getBytes(UTF_8));
  }

  private static ObjectNode rangeOf(String start, String end) {
    return keyed(start).put("range_end", end.getBytes(UTF_8));
  }

  /** It takes out each key and value, as a caller would. */
  private static long bytesOf(JsonNode range) throws Exception {
    long bytes = 0;
    for (JsonNode row : range.get("kvs")) {
      bytes += Math.min(1, row.get("key").binaryValue().length);
      bytes += row.has("value") ? row.get("value").binaryValue().length : 0;
    }
    return bytes;
  }

  private JsonNode read(List<String> keys) throws Exception {
    ObjectNode request = JSON.createObjectNode();
    ArrayNode gets = request.putArray("success");
    keys.forEach(key -> gets.addObject().set("request_range", keyed(key)));
    return call("kv/txn", request).get("responses");
  }

  private boolean commit(ArrayNode conditions, Map<String, byte[]> rows) throws Exception {
    ObjectNode request = JSON.createObjectNode().set("compare", conditions);
    ArrayNode puts = request.putArray("success");
    rows.forEach(
        (key, value) -> puts.addObject().set("request_put", keyed(key).put("value", value)));
    return call("kv/txn", request).has("succeeded");
  }

  private JsonNode call(String path, JsonNode body) throws Exception {
    HttpResponse<byte[]> response =
        http.send(requestOf(path, body), HttpResponse.BodyHandlers.ofByteArray());
    if (response.statusCode() != 200) {
      throw new IllegalStateException(path + ": " + new String(response.body(), UTF_8));
    }
    return JSON.readTree(response.body());
  }

  private HttpRequest requestOf(String path, JsonNode body) throws Exception {
    String member = members[(int) (turn.incrementAndGet() % members.length)];
    return HttpRequest.newBuilder(URI.create("http://" + member + "/v3/" + path))
        .POST(HttpRequest.BodyPublishers.ofByteArray(JSON.writeValueAsBytes(body)))
        .build();
  }
}
