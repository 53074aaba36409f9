package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.List;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLParameters;

/** One address of a seed, and what it has said last. It may be a load balancer's. */
final class Store {
  private static final Duration CONNECT_TIME = Duration.ofSeconds(5);
  private static final long RENEWAL_MS = 500;

  final URI seed;
  final String url;
  final Credentials credentials;
  final Loop loop;
  JsonNode report;
  JsonNode problem;

  /** What its last report took; the largest int = it is not ready. */
  long ms = Integer.MAX_VALUE;

  private HttpClient http;
  private long createdAt;

  Store(URI seed, String host, Credentials credentials, Loop loop) {
    this.seed = seed;
    this.url = (credentials.tls == null ? "http://" : "https://") + host + ":" + seed.getPort();
    this.credentials = credentials;
    this.loop = loop;
  }

  String id() {
    return report == null ? null : report.path("id").asText();
  }

  /** A store without any replica of keys tells none. */
  long term() {
    return report.path("site").path("term").asLong(-1);
  }

  HttpClient http() {
    if (http == null) {
      HttpClient.Builder builder =
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1)
              .proxy(HttpClient.Builder.NO_PROXY);
      if (credentials.tls != null) {
        SSLParameters parameters = credentials.tls.getDefaultSSLParameters();
        if (seed.getHost().matches("[^:]*[a-zA-Z][^:]*")) {
          parameters.setServerNames(
              List.of(new SNIHostName(seed.getHost().replaceFirst("[.]$", ""))));
        }
        builder.sslContext(credentials.tls).sslParameters(parameters);
      }
      // Without TLS, the JDK's selector thread has little to do but pass bytes on to the loop.
      builder.executor(credentials.tls == null ? Runnable::run : Loop.THREADS);
      http = builder.connectTimeout(CONNECT_TIME).build();
      createdAt = Loop.now();
    }
    return http;
  }

  /**
   * After silence: they may lead to the same frozen store. Only the garbage collector closes those
   * of the JDK.
   */
  void dropIdleConnections() {
    if (Loop.now() - createdAt >= RENEWAL_MS) {
      http = null;
    }
  }
}
