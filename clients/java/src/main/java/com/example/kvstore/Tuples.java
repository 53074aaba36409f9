package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Keys made of several values, in FoundationDB's tuple encoding. They sort by their first value,
 * then by the second. Types sort in this order: null, {@link Bytes}, String, integers, Double,
 * Boolean, UUID.
 */
public final class Tuples {
  private static final int NULL = 0x00;
  private static final int BYTES = 0x01;
  private static final int TEXT = 0x02;
  private static final int ZERO = 0x14;
  private static final int DOUBLE = 0x21;
  private static final int FALSE = 0x26;
  private static final int TRUE = 0x27;
  private static final int ID = 0x30;

  private Tuples() {}

  /** An integer is from -2^63 to 2^64 - 1. An Instant is packed as its microseconds since 1970. */
  public static Bytes pack(Object... values) {
    var key = new ByteArrayOutputStream();
    Stream.of(values).forEach(value -> key.writeBytes(encode(value)));
    return new Bytes(key.toByteArray());
  }

  /** An integer is a Long, or a BigInteger from 2^63 on. */
  public static List<Object> unpack(Bytes key) {
    List<Object> values = new ArrayList<>();
    try {
      for (ByteBuffer rest = ByteBuffer.wrap(key.array); rest.hasRemaining(); ) {
        values.add(decode(rest));
      }
    } catch (BufferUnderflowException | CharacterCodingException error) {
      throw new KvException(
          Kind.INVALID, "the key is not a tuple: it is truncated, or its text is not UTF-8");
    }
    return values;
  }

  /** The range of all longer tuples that begin with these values. */
  public static Range rangeOf(Object... values) {
    Bytes prefix = pack(values);
    // Without values the start stays empty, so that a range delete rejects it like an empty prefix.
    return Range.between(
        values.length == 0 ? prefix : prefix.plus((byte) 0), prefix.plus((byte) 0xff));
  }

  private static byte[] encode(Object value) {
    if (value == null || value instanceof Boolean) {
      return new byte[] {(byte) (value == null ? NULL : (Boolean) value ? TRUE : FALSE)};
    }
    if (value instanceof String || value instanceof Bytes) {
      Bytes data = value instanceof String ? Bytes.of((String) value) : (Bytes) value;
      String escaped = new String(data.array, ISO_8859_1).replace("\0", "\0ÿ");
      return ((char) (value instanceof String ? TEXT : BYTES) + escaped + "\0")
          .getBytes(ISO_8859_1);
    }
    if (value instanceof Double) {
      // Negative numbers sort in the reverse order of their bits, and before the others.
      long bits = Double.doubleToLongBits((Double) value);
      return ByteBuffer.allocate(9)
          .put((byte) DOUBLE)
          .putLong(bits < 0 ? ~bits : bits ^ Long.MIN_VALUE)
          .array();
    }
    if (value instanceof UUID) {
      UUID id = (UUID) value;
      return ByteBuffer.allocate(17)
          .put((byte) ID)
          .putLong(id.getMostSignificantBits())
          .putLong(id.getLeastSignificantBits())
          .array();
    }
    if (value instanceof Instant) {
      return encode(
          TimeUnit.MICROSECONDS.convert(Duration.between(Instant.EPOCH, (Instant) value)));
    }
    ensure(
        value instanceof Long || value instanceof Integer || value instanceof BigInteger,
        "a tuple takes null, Bytes, String, Integer, Long, BigInteger, Double, Boolean, UUID and"
            + " Instant");
    var number = new BigInteger(value.toString());
    ensure(
        number.bitLength() <= (number.signum() < 0 ? 63 : 64),
        "an integer in a tuple is from -2^63 to 2^64 - 1");
    int length = (number.abs().bitLength() + 7) / 8;
    byte[] bits =
        ByteBuffer.allocate(8)
            .putLong(number.signum() < 0 ? number.longValue() - 1 : number.longValue())
            .array();
    return ByteBuffer.allocate(1 + length)
        .put((byte) (ZERO + number.signum() * length))
        .put(bits, 8 - length, length)
        .array();
  }

  private static Object decode(ByteBuffer rest) throws CharacterCodingException {
    int code = rest.get() & 0xff;
    return switch (code) {
      case NULL -> null;
      case FALSE, TRUE -> code == TRUE;
      case BYTES -> new Bytes(unescape(rest));
      case TEXT -> UTF_8.newDecoder().decode(ByteBuffer.wrap(unescape(rest))).toString();
      case ID -> new UUID(rest.getLong(), rest.getLong());
      case DOUBLE -> {
        long bits = rest.getLong();
        yield Double.longBitsToDouble(bits < 0 ? bits ^ Long.MIN_VALUE : ~bits);
      }
      default -> decodeInteger(code, rest);
    };
  }

  private static Object decodeInteger(int code, ByteBuffer rest) {
    // FoundationDB's Python library writes 2^64 - 1 in a form that names its length.
    byte[] bits = new byte[code == ZERO + 9 && rest.get() == 8 ? 8 : Math.abs(code - ZERO)];
    ensure(bits.length <= 8, "the key is not a tuple: it has the type code " + code);
    rest.get(bits);
    var number = new BigInteger(1, bits);
    number =
        code < ZERO
            ? number.add(BigInteger.ONE).subtract(BigInteger.ONE.shiftLeft(8 * bits.length))
            : number;
    return number.bitLength() < 64 ? (Object) number.longValue() : number;
  }

  private static byte[] unescape(ByteBuffer rest) {
    var data = new ByteArrayOutputStream();
    for (byte next = rest.get();
        next != 0 || (rest.hasRemaining() && rest.get(rest.position()) == (byte) 0xff);
        next = rest.get()) {
      data.write(next);
      rest.position(rest.position() + (next == 0 ? 1 : 0));
    }
    return data.toByteArray();
  }
}
