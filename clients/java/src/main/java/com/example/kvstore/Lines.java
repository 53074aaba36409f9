package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Joins the pieces of a response to its lines of JSON, each with the raw bytes that follow it. */
final class Lines {
  private static final int RAW_BYTES_MAX = 256 << 20;

  private final ByteArrayOutputStream text = new ByteArrayOutputStream();

  /** It waits until {@link #raw} is full. */
  private ObjectNode waiting;

  private ByteBuffer raw;

  /** Consumes the piece up to the end of a line or of its bytes. Null = no message is complete. */
  JsonNode read(ByteBuffer piece) throws IOException {
    if (waiting == null) {
      JsonNode line = readLine(piece);
      if (line == null || !line.has("raw")) {
        return line;
      }
      long length = line.get("raw").asLong(-1);
      if (length < 0 || length > RAW_BYTES_MAX) {
        throw new IOException("the response announces " + line.get("raw") + " raw bytes");
      }
      waiting = (ObjectNode) line;
      raw = ByteBuffer.allocate((int) length);
    }
    int count = Math.min(piece.remaining(), raw.remaining());
    raw.put(piece.slice(piece.position(), count));
    piece.position(piece.position() + count);
    if (raw.hasRemaining()) {
      return null;
    }
    JsonNode message = waiting.put("raw", raw.array());
    waiting = null;
    return message;
  }

  /** Null = the line continues in the next piece, or is a heartbeat. */
  private JsonNode readLine(ByteBuffer piece) throws IOException {
    int end = piece.position();
    while (end < piece.limit() && piece.get(end) != '\n') {
      end++;
    }
    byte[] bytes = new byte[end - piece.position()];
    piece.get(bytes);
    if (!piece.hasRemaining()) {
      text.writeBytes(bytes);
      return null;
    }
    piece.position(end + 1);
    if (text.size() > 0) {
      text.writeBytes(bytes);
      bytes = text.toByteArray();
      text.reset();
    }
    return bytes.length == 0 ? null : Json.MAPPER.readTree(bytes);
  }
}
