package io.cellardb.testing;

import java.io.IOException;
import java.net.URLEncoder;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;

/** An empty HBase for tests: a server in memory, a client of it, and resets. Thread-safe. */
public final class Cellar implements AutoCloseable {
  /** The server's own reset to nothing would also remove the fixtures that later tests need. */
  private static final String EMPTY = "cellar-empty";

  private final CellarServer server;
  private final Configuration conf;
  private Connection connection;
  private boolean isClosed;

  private Cellar(CellarServer server) throws IOException {
    this.server = server;
    conf = server.configure(HBaseConfiguration.create());
    keepFixture(EMPTY);
  }

  /**
   * Starts a server on a free port.
   *
   * @param arguments further options of {@code cellar serve}
   * @throws IOException with the server's output, if it does not start
   */
  public static Cellar start(String... arguments) throws IOException {
    CellarServer server = CellarServer.start(arguments);
    try {
      return new Cellar(server);
    } catch (IOException | RuntimeException | Error e) {
      server.close();
      throw e;
    }
  }

  /** Returns the server, for its addresses and output. */
  public CellarServer server() {
    return server;
  }

  /** Returns the clients' configuration. Changes apply to connections that are opened later. */
  public Configuration configuration() {
    return conf;
  }

  /** Returns a shared connection, which {@link #close} closes. A closed one is replaced. */
  public synchronized Connection connection() throws IOException {
    if (isClosed) {
      throw new IllegalStateException("cannot connect to Cellar: it has been closed");
    }
    if (connection == null || connection.isClosed()) {
      connection = ConnectionFactory.createConnection(conf);
    }
    return connection;
  }

  /** Names the current content for {@link #reset(String)}. A name may be used again. */
  public void keepFixture(String name) throws IOException {
    server.post("/api/admin/fixture?fixture=" + URLEncoder.encode(name, "UTF-8"));
  }

  /** Empties the store. Fixtures are kept. */
  public void reset() throws IOException {
    reset(EMPTY);
  }

  /** Returns the store to a fixture. Throws, and changes nothing, if there is no such fixture. */
  public synchronized void reset(String fixture) throws IOException {
    server.post("/api/admin/reset?fixture=" + URLEncoder.encode(fixture, "UTF-8"));
    // Tables come back in new regions, and a stale location would cost a retry and a pause.
    if (connection != null && !connection.isClosed()) {
      connection.clearRegionLocationCache();
    }
  }

  /** Closes the connection and stops the server. A second call does nothing. */
  @Override
  public synchronized void close() throws IOException {
    isClosed = true;
    try (CellarServer stopped = server) {
      if (connection != null) {
        connection.close();
      }
    }
  }
}
