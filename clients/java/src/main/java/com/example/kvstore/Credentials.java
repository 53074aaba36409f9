package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.example.kvstore.KvException.Kind;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Objects;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** How a client proves who it is, and whom it trusts. Each method returns a changed copy. */
public final class Credentials {
  /** No TLS, and no token. */
  public static final Credentials NONE = new Credentials(null, "", null);

  static final long TOKEN_AGE_MS = 1000;

  final SSLContext tls;

  private final Path tokenFile;
  private String token;
  private long readAt = Loop.now();

  private Credentials(SSLContext tls, String token, Path tokenFile) {
    this.tls = tls;
    this.token = token;
    this.tokenFile = tokenFile;
  }

  public Credentials tls(SSLContext context) {
    return new Credentials(Objects.requireNonNull(context), token, tokenFile);
  }

  /** Takes PEM files. The certificate and its key are null if the client has none. */
  public Credentials tls(Path caFile, Path certFile, Path keyFile) {
    ensure(
        (certFile == null) == (keyFile == null),
        "give both the certificate and its key, or neither");
    try {
      KeyStore store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      for (Certificate authority : readCertificates(caFile)) {
        store.setCertificateEntry("ca" + store.size(), authority);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      if (certFile != null) {
        Certificate[] chain = readCertificates(certFile);
        String pem =
            Files.readString(keyFile)
                .replaceAll("(?s).*-BEGIN PRIVATE KEY-+|-+END PRIVATE KEY.*", "");
        var encoded = new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(pem));
        PrivateKey key =
            KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm()).generatePrivate(encoded);
        store.setKeyEntry("own", key, new char[0], chain);
      }
      var own = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      own.init(store, new char[0]);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(own.getKeyManagers(), trust.getTrustManagers(), null);
      return tls(context);
    } catch (IOException | GeneralSecurityException | IllegalArgumentException error) {
      throw new KvException(
          Kind.INVALID, "TLS needs PEM files, with an unencrypted PKCS #8 key: " + error);
    }
  }

  public Credentials token(String text) {
    return new Credentials(tls, checked(text), null);
  }

  /** It is read again each second, so the client follows a rotation. */
  public Credentials tokenFile(Path file) {
    return new Credentials(tls, read(file), file);
  }

  synchronized String currentToken(long ageMs) {
    if (tokenFile != null && Loop.now() - readAt >= ageMs) {
      readAt = Loop.now();
      try {
        token = read(tokenFile);
      } catch (KvException error) {
        // The file is being replaced, so the last good token stays.
      }
    }
    return token;
  }

  private static Certificate[] readCertificates(Path file)
      throws IOException, GeneralSecurityException {
    var text =
        new ByteArrayInputStream(Files.readString(file).replace("\uFEFF", "").getBytes(UTF_8));
    Certificate[] found =
        CertificateFactory.getInstance("X.509")
            .generateCertificates(text)
            .toArray(Certificate[]::new);
    ensure(found.length > 0, file + " has no certificate");
    return found;
  }

  private static String read(Path file) {
    try {
      return checked(Files.readString(file));
    } catch (IOException error) {
      throw new KvException(Kind.INVALID, "the token file cannot be read as UTF-8: " + error);
    }
  }

  private static String checked(String text) {
    String word = text.replace("\uFEFF", "").strip();
    ensure(word.matches("[!-~]{1,256}"), "a token is one word of 1 to 256 ASCII characters");
    return word;
  }
}
