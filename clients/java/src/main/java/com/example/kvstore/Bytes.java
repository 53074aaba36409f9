package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** An immutable key or value. Text is stored as UTF-8, and the order is that of the store. */
public final class Bytes implements Comparable<Bytes> {
  static final Bytes EMPTY = new Bytes(new byte[0]);

  /** A reader ignores fields that a newer writer has added. */
  private static final ObjectMapper DOCUMENTS =
      new ObjectMapper()
          .findAndRegisterModules()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

  final byte[] array;

  Bytes(byte[] array) {
    this.array = array;
  }

  public static Bytes of(byte[] bytes) {
    return new Bytes(bytes.clone());
  }

  public static Bytes of(String text) {
    return new Bytes(checked(text).getBytes(UTF_8));
  }

  /** The document as JSON. For a mapper of your own, pass its output to {@link #of(byte[])}. */
  public static Bytes ofJson(Object document) {
    try {
      return new Bytes(DOCUMENTS.writeValueAsBytes(document));
    } catch (IOException error) {
      throw new KvException(Kind.INVALID, "the document has no JSON form: " + error.getMessage());
    }
  }

  public byte[] toArray() {
    return array.clone();
  }

  public int length() {
    return array.length;
  }

  public <T> T json(Class<T> type) {
    try {
      return DOCUMENTS.readValue(array, type);
    } catch (IOException error) {
      throw new KvException(
          Kind.WRONG_VALUE, "the value is no JSON of this type: " + error.getMessage());
    }
  }

  /** Decodes it as UTF-8. */
  @Override
  public String toString() {
    return new String(array, UTF_8);
  }

  @Override
  public int compareTo(Bytes other) {
    return Arrays.compareUnsigned(array, other.array);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Bytes && Arrays.equals(array, ((Bytes) other).array);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(array);
  }

  Bytes plus(byte... more) {
    return new Bytes(ByteBuffer.allocate(array.length + more.length).put(array).put(more).array());
  }

  static String checked(String text) {
    ensure(
        text.codePoints().noneMatch(point -> Character.getType(point) == Character.SURROGATE),
        "the text has half of a surrogate pair, and so no UTF-8 form");
    return text;
  }
}
