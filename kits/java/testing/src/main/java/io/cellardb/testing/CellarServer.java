package io.cellardb.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.util.Arrays;
import java.util.Scanner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hadoop.conf.Configuration;

/** A server with an empty store in memory, and its addresses. {@link Cellar} adds a client. */
public final class CellarServer implements AutoCloseable {
  private static final int REQUEST_MS_MAX = 120_000;
  private static final String CLIENT_QUORUM_KEY = "hbase.client.zookeeper.quorum";

  private final ServerProcess process;

  private CellarServer(ServerProcess process) {
    this.process = process;
  }

  /**
   * Starts a server on a free port.
   *
   * @param arguments further options of {@code cellar serve}
   * @throws IOException with the server's output, if it does not start
   */
  public static CellarServer start(String... arguments) throws IOException {
    return new CellarServer(ServerProcess.start(Arrays.asList(arguments)));
  }

  /**
   * Returns a listener's address: {@code host:port} for "rpc", "zookeeper", "thrift" and "thrift2",
   * and a URL for "http" and "rest".
   *
   * @throws IllegalArgumentException if the server has no such listener
   */
  public String address(String listener) {
    Matcher field =
        Pattern.compile("\"" + Pattern.quote(listener) + "\":\"([^\"]+)\"")
            .matcher(process.readyLine());
    if (!field.find()) {
      throw new IllegalArgumentException(
          "Cellar has no listener " + listener + "; start it with --" + listener + "-port 0");
    }
    return field.group(1);
  }

  /** Returns the port at which HBase's clients find ZooKeeper. */
  public int zooKeeperPort() {
    String address = address("zookeeper");
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  /** Points the configuration at this server, whichever registry it uses, and returns it. */
  public Configuration configure(Configuration conf) {
    String zooKeeper = address("zookeeper");
    conf.set("hbase.zookeeper.quorum", zooKeeper.substring(0, zooKeeper.lastIndexOf(':')));
    conf.setInt("hbase.zookeeper.property.clientPort", zooKeeperPort());
    conf.set("zookeeper.znode.parent", "/hbase");
    // Clients prefer this quorum, and a hbase-site.xml may point it at a real cluster. If it were
    // only unset, HBaseConfiguration.create(conf) would read it from that file again.
    if (conf.get(CLIENT_QUORUM_KEY) != null) {
      conf.set(CLIENT_QUORUM_KEY, zooKeeper);
    }
    conf.set("hbase.masters", address("rpc"));
    conf.set("hbase.client.bootstrap.servers", address("rpc"));
    return conf;
  }

  /** Returns the last lines that the server has logged. */
  public String output() {
    return process.output();
  }

  /** Sends a POST to the HTTP API. Throws with the response if the server refuses it. */
  void post(String path) throws IOException {
    // Another server may have the port by now, and a reset would destroy its content.
    if (!process.isRunning()) {
      throw new IOException("cannot POST " + path + ": Cellar has ended; its output:\n" + output());
    }
    HttpURLConnection request =
        (HttpURLConnection)
            URI.create(address("http") + path).toURL().openConnection(Proxy.NO_PROXY);
    try {
      request.setRequestMethod("POST");
      request.setReadTimeout(REQUEST_MS_MAX);
      int status = sendOrExplain(request, path);
      if (status != HttpURLConnection.HTTP_OK) {
        throw new IOException(
            "Cellar refused POST " + path + ": " + status + " " + read(request.getErrorStream()));
      }
    } finally {
      request.disconnect();
    }
  }

  private int sendOrExplain(HttpURLConnection request, String path) throws IOException {
    try {
      return request.getResponseCode();
    } catch (IOException e) {
      throw new IOException("Cellar did not answer POST " + path + "; its output:\n" + output(), e);
    }
  }

  private static String read(InputStream body) {
    if (body == null) {
      return "";
    }
    try (Scanner text = new Scanner(body, UTF_8.name()).useDelimiter("\\A")) {
      return text.hasNext() ? text.next() : "";
    }
  }

  /** Stops the server, which discards the store. A second call does nothing. */
  @Override
  public void close() {
    process.stop();
  }
}
