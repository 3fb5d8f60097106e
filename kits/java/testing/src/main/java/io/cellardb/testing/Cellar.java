package io.cellardb.testing;

import io.cellardb.testing.internal.PrivateDisk;
import io.cellardb.testing.internal.ServerSettings;
import io.cellardb.testing.internal.TestFolders;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;

/** An empty HBase for tests: a server in memory, a client of it, and resets. Thread-safe. */
public final class Cellar implements AutoCloseable {
  /** The server's own reset to nothing would also remove the fixtures that later tests need. */
  private static final String EMPTY = "cellar-empty";

  private final Configuration conf;
  private final File folder;
  private PrivateDisk disk;
  private CellarServer server;
  private Connection connection;
  private boolean isClosed;

  private Cellar(Configuration conf) throws IOException {
    this.conf = conf;
    folder = Files.createTempDirectory("cellar-test-").toFile();
  }

  /**
   * Starts a server on a free port, with the server settings of hbase-site.xml.
   *
   * @param arguments further options of {@code cellar serve}
   * @throws IOException with the server's output, if it does not start
   */
  public static Cellar start(String... arguments) throws IOException {
    Cellar cellar = new Cellar(HBaseConfiguration.create());
    try {
      cellar.launch(arguments);
      return cellar;
    } catch (IOException | RuntimeException | Error e) {
      cellar.close();
      throw e;
    }
  }

  private synchronized void launch(String[] further) throws IOException {
    disk = TestFolders.startDisk(conf, folder);
    ServerSettings settings = new ServerSettings(conf);
    settings.warnOfIgnored();
    List<String> arguments = settings.arguments();
    Collections.addAll(arguments, further);
    server = CellarServer.start(arguments.toArray(new String[0]));
    server.configure(conf);
    keepFixture(EMPTY);
  }

  /** Returns the means to stop, kill and start HBase while the store is kept. */
  public HBaseControl hbase() {
    return server.hbase();
  }

  /** Returns the server, for its addresses and output. */
  public CellarServer server() {
    return server;
  }

  /**
   * Returns the clients' configuration, whose default file system is a private one. Changes apply
   * to connections that are opened later.
   */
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

  /**
   * Moves the server's clock forward until the next reset. See {@link CellarServer#advanceClock}.
   */
  public void advanceClock(Duration step) throws IOException {
    server.advanceClock(step);
  }

  /** Names the current content and clock for {@link #reset(String)}. A name may be used again. */
  public void keepFixture(String name) throws IOException {
    server.post("/api/admin/fixture?fixture=" + URLEncoder.encode(name, "UTF-8"));
  }

  /** Empties the store, and returns its clock to the real time. Fixtures are kept. */
  public void reset() throws IOException {
    reset(EMPTY);
  }

  /**
   * Ends an outage, and returns the store to a fixture. Throws, and changes no data, if there is no
   * such fixture.
   */
  public synchronized void reset(String fixture) throws IOException {
    hbase().start();
    server.post("/api/admin/reset?fixture=" + URLEncoder.encode(fixture, "UTF-8"));
    // Tables come back in new regions, and a stale location would cost a retry and a pause.
    if (connection != null && !connection.isClosed()) {
      forgetRegions();
    }
  }

  /** Clients before 2.2 have the method under another name, and not in the interface. */
  private void forgetRegions() throws IOException {
    for (String name : new String[] {"clearRegionLocationCache", "clearRegionCache"}) {
      try {
        Method clear = connection.getClass().getMethod(name);
        clear.setAccessible(true);
        clear.invoke(connection);
        return;
      } catch (NoSuchMethodException e) {
        continue;
      } catch (ReflectiveOperationException e) {
        throw new IOException("cannot clear the connection's region cache", e);
      }
    }
  }

  /**
   * Closes the connection, stops the server and deletes the private file system. A second call does
   * nothing.
   */
  @Override
  public synchronized void close() throws IOException {
    isClosed = true;
    try (CellarServer stopped = server) {
      if (connection != null) {
        connection.close();
      }
    } finally {
      if (disk != null) {
        disk.close();
      }
      TestFolders.delete(folder);
    }
  }
}
