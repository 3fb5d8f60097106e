package io.cellardb.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.cellardb.testing.internal.Quorums;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.Scanner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hadoop.conf.Configuration;

/** A server with an empty store in memory, and its addresses. {@link Cellar} adds a client. */
public final class CellarServer implements AutoCloseable {
  private static final int REQUEST_MS_MAX = 120_000;

  private final ServerProcess process;
  private final HBaseControl hbase;

  private CellarServer(ServerProcess process) {
    this.process = process;
    hbase = new HBaseControl(process);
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
    return readField(listener)
        .orElseThrow(() ->
            new IllegalArgumentException(
                "Cellar has no listener "
                    + listener
                    + "; start it with --"
                    + listener
                    + "-port 0"));
  }

  private Optional<String> readField(String name) {
    Matcher field =
        Pattern.compile("\"" + Pattern.quote(name) + "\":\"([^\"]+)\"")
            .matcher(process.readyLine());
    return field.find() ? Optional.of(field.group(1)) : Optional.empty();
  }

  /** Returns the means to stop, kill and start HBase while the store is kept. */
  public HBaseControl hbase() {
    return hbase;
  }

  /**
   * Moves the server's clock forward, by which cells expire and get their timestamps. It keeps
   * running. The clock of this JVM does not move.
   *
   * @throws IOException if the step is negative, or the clock would be over 100 years ahead
   */
  public void advanceClock(Duration step) throws IOException {
    process.command("advance-clock " + step.toMillis());
  }

  /** Returns the port at which HBase's clients find ZooKeeper. */
  public int zooKeeperPort() {
    String address = address("zookeeper");
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  /** Points the configuration at this server, whichever registry it uses, and returns it. */
  public Configuration configure(Configuration conf) {
    String zooKeeper = address("zookeeper");
    Quorums.point(conf, zooKeeper.substring(0, zooKeeper.lastIndexOf(':')), zooKeeperPort());
    conf.set("zookeeper.znode.parent", readField("znodeParent").orElse("/hbase"));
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
    if (!hbase.isRunning()) {
      throw new IOException("cannot POST " + path + ": HBase is stopped; call hbase().start()");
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
