package io.cellardb.client;

import static io.cellardb.testing.TestServer.FIRST;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.FaultProxy;
import io.cellardb.testing.TestServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** URLs, credentials and TLS. */
class ConnectionTest {
  @Test
  void parsesUrls() {
    ConnectionSettings settings =
        ConnectionSettings.parse("jdbc:cellar://a,[::1]:7?write_mode=hash&password=x%26+");
    assertThat(settings.addresses()).containsExactly("http://a:16030", "http://[::1]:7");
    assertThat(settings.get("password")).isEqualTo("x&+");
    for (String url :
        List.of(
            "a",
            "cellar://a,a",
            "cellar://a,",
            "cellar://a?mode=hash",
            "cellar://a?write_mode=x",
            "cellar://u:secret@a")) {
      assertThatThrownBy(() -> ConnectionSettings.parse(url))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageNotContaining("secret");
    }
  }

  @Test
  void hashesWithCrc32c() {
    assertThat(WriteMode.shardOf(Values.of("123456789"), 1000)).isEqualTo(0xe3069283L % 1000);
  }

  @Test
  void tlsTrustsOnlyTheTruststore(@TempDir Path folder) throws Exception {
    Path keys = folder.resolve("keys.p12");
    new ProcessBuilder(
            System.getProperty("java.home") + "/bin/keytool",
            "-genkeypair",
            "-keyalg",
            "EC",
            "-dname",
            "CN=test",
            "-ext",
            "san=ip:127.0.0.1",
            "-storepass",
            "changeit",
            "-keystore",
            keys.toString())
        .start()
        .waitFor();
    KeyStore store = KeyStore.getInstance(keys.toFile(), "changeit".toCharArray());
    KeyManagerFactory factory = KeyManagerFactory.getInstance("PKIX");
    factory.init(store, "changeit".toCharArray());
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(factory.getKeyManagers(), null, null);
    String certificate =
        Base64.getMimeEncoder().encodeToString(store.getCertificate("mykey").getEncoded());
    Path pem =
        Files.writeString(
            folder.resolve("ca.pem"),
            "-----BEGIN CERTIFICATE-----\n" + certificate + "\n-----END CERTIFICATE-----\n");
    String table = TestServer.newTable();
    try (FaultProxy proxy = new FaultProxy(FIRST, tls)) {
      String url = "cellar://" + proxy.host() + "?ssl=true&token=letmein";
      assertThat(families(url + "&truststore=" + pem, table)).containsExactly("d", "e");
      assertThat(families(url + "&truststore_password=changeit&truststore=" + keys, table))
          .hasSize(2);
      assertThatThrownBy(() -> families("cellar://" + proxy.host() + "?request_timeout=5", table))
          .hasMessageContaining("Add ssl=true");
      assertThatThrownBy(() -> families(FIRST.url() + "&ssl=true", table))
          .hasMessageContaining("remove ssl=true");
      assertThatThrownBy(() -> families(url, table))
          .isInstanceOfSatisfying(
              CellarException.class, e -> assertThat(e.isRetryable()).isFalse());
    }
  }

  private static List<String> families(String url, String table) throws Exception {
    return TableInfo.ofWritable(Server.all(ConnectionSettings.parse(url)).get(0), table, List.of())
        .families();
  }
}
