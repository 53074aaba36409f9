package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.BinaryNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** The messages of docs/reference/library-protocol.md. */
final class Json {
  static final ObjectMapper MAPPER = new ObjectMapper();

  private static final SecureRandom RANDOM = new SecureRandom();

  private Json() {}

  static ObjectNode object() {
    return MAPPER.createObjectNode();
  }

  static byte[] write(JsonNode message) {
    try {
      return MAPPER.writeValueAsBytes(message);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  static ObjectNode with(ObjectNode json, String name, Bytes bytes) {
    return json.put(name, bytes.array).put(name + "_encoding", "base64");
  }

  static ObjectNode operation(String op, Bytes key) {
    return with(object().put("op", op), "key", key);
  }

  static ObjectNode operation(String op, Bytes key, Bytes value) {
    return with(operation(op, key), "value", value);
  }

  static ObjectNode put(Bytes key, Bytes value, Ttl ttl) {
    return with(put(key, ttl), "value", value);
  }

  /** Without its value. */
  static ObjectNode put(Bytes key, Ttl ttl) {
    ObjectNode put = operation("put", key);
    return ttl == Ttl.NONE ? put : put.put("ttl_ms", ttl.ms).put("keep_ttl", ttl.keeps);
  }

  static ObjectNode enqueue(String queue, Bytes payload, Duration delay, String traceparent) {
    String id = HexFormat.of().toHexDigits(System.currentTimeMillis(), 12) + randomHex(10);
    // The id's time is rounded down.
    long delayMs = delay.isZero() ? 0 : delay.toMillis() + 1;
    ObjectNode job =
        object()
            .put("op", "enqueue")
            .put("queue", Bytes.checked(queue))
            .put("id", id)
            .put("delay_ms", delayMs);
    return with(
        job.put("traceparent", traceparent == null ? null : Bytes.checked(traceparent)),
        "value",
        payload);
  }

  /** The first keys, as many as one request takes. */
  static List<Bytes> firstKeys(List<Bytes> keys) {
    boolean isLarge = keys.stream().limit(1000).mapToLong(Bytes::length).sum() > 1 << 20;
    return keys.subList(0, Math.min(keys.size(), isLarge ? 100 : 1000));
  }

  static ObjectNode keys(List<Bytes> keys) {
    ObjectNode json = object().put("key_encoding", "base64");
    ArrayNode list = json.putArray("keys");
    keys.forEach(key -> list.add(key.array));
    return json;
  }

  /** The bytes that have followed a line of a packed response. */
  static Bytes rawOf(JsonNode message) {
    return message.get("raw") instanceof BinaryNode raw
        ? new Bytes(raw.binaryValue())
        : Bytes.EMPTY;
  }

  static Bytes bytesIn(JsonNode message, String name) {
    String text = message.path(name).asText("");
    return new Bytes(
        message.has(name + "_encoding") ? Base64.getDecoder().decode(text) : text.getBytes(UTF_8));
  }

  static String form(String name, Bytes value) {
    return "&" + name + "=" + HexFormat.of().withPrefix("%").formatHex(value.array);
  }

  static Stream<JsonNode> stream(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }

  /** The failure of an attempt that no store has responded to. */
  static ObjectNode problem(String kind, String detail) {
    return object().put("kind", kind).put("detail", detail).put("retry", "elsewhere");
  }

  static boolean is(JsonNode message, String field, String value) {
    return value.equals(message.path(field).textValue());
  }

  static String randomHex(int byteCount) {
    byte[] bytes = new byte[byteCount];
    RANDOM.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }
}
