package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.example.kvstore.KvException.Kind;
import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Responses that a store sends only by chance. */
final class PackedResponseTest {
  @Test
  void piecesMayEndAnywhere() throws IOException {
    byte[] body = "\n{\"raw\":3}\na\nb\n{}\n{\"raw\":0}\n".getBytes(UTF_8);
    for (int size = 1; size <= body.length; size++) {
      var lines = new Lines();
      List<String> values = new ArrayList<>();
      for (int start = 0; start < body.length; start += size) {
        ByteBuffer piece = ByteBuffer.wrap(body, start, Math.min(size, body.length - start));
        while (piece.hasRemaining()) {
          JsonNode message = lines.read(piece);
          if (message != null) {
            values.add(Json.rawOf(message).toString());
          }
        }
      }
      assertEquals(List.of("a\nb", "", ""), values);
    }
  }

  @Test
  void truncatedValueIsAnError() throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    serve(server, "/v1/cluster", "{\"id\":\"1\",\"not_ready\":null,\"site\":{\"term\":0}}\n");
    serve(server, "/v1/batch", "{\"index\":0,\"row\":{},\"raw\":5}\nwhole");
    server.start();
    String seed = "127.0.0.1:" + server.getAddress().getPort();
    try (KvClient kv = KvClient.builder(seed).timeout(Duration.ofSeconds(5)).build()) {
      assertEquals("whole", kv.getText("key").orElseThrow());
      server.removeContext("/v1/batch");
      serve(server, "/v1/batch", "{\"index\":0,\"row\":{},\"raw\":5}\nwho");
      assertEquals(
          Kind.UNAVAILABLE, assertThrows(KvException.class, () -> kv.getText("key")).kind());
    } finally {
      server.stop(0);
    }
  }

  private static void serve(HttpServer server, String path, String body) {
    server.createContext(
        path,
        exchange -> {
          exchange.getResponseHeaders().set("Content-Type", "application/x-kv-packed-json");
          exchange.sendResponseHeaders(200, 0);
          exchange.getResponseBody().write(body.getBytes(UTF_8));
          exchange.close();
        });
  }
}
