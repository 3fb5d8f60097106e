package io.cellardb.testing.hbase;

import io.cellardb.testing.CellarServer;
import io.cellardb.testing.internal.ServerSettings;
import io.cellardb.testing.internal.TestLog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HConstants;

/**
 * The server process behind a mini cluster. It is both ZooKeeper and HBase, which tests start and
 * stop separately, so it runs until ZooKeeper ends and keeps its port. As in HBase, the rows belong
 * to hbase.rootdir: a start with another root directory gets an empty store.
 */
public final class ClusterProcess {
  /** A MiniZooKeeperCluster that is a Cellar server, and not a real ZooKeeper. */
  public interface Owner {
    ClusterProcess cellarProcess();
  }

  private int port;
  private CellarServer server;
  private List<String> arguments;

  /** The root directory for which HBase was started; null while the process is only ZooKeeper. */
  private String rootDir;

  private boolean isInUse;

  /** Prepares a server on this port, or on a free one if it is 0. */
  public ClusterProcess(int port) {
    this.port = port;
  }

  /** Starts the process for its ZooKeeper, with the settings that HBase will probably have. */
  public synchronized CellarServer startZooKeeper(Configuration conf) throws IOException {
    launch(new ServerSettings(conf).arguments());
    return server;
  }

  /** Starts HBase with these settings, and returns the server. */
  synchronized CellarServer startHBase(Configuration conf) throws IOException {
    if (isInUse) {
      throw Unsupported.because(
          "A second HBase on one ZooKeeper",
          "Cellar is its own ZooKeeper",
          "let each utility start its own");
    }
    ServerSettings settings = new ServerSettings(conf);
    settings.warnOfIgnored();
    List<String> wanted = settings.arguments();
    if (conf.get(HConstants.HBASE_DIR).equals(rootDir)) {
      if (!wanted.equals(arguments)) {
        TestLog.warn(
            "a restart keeps the server settings of the first start, "
                + arguments
                + ", in the place of "
                + wanted);
      }
      server.hbase().start();
    } else if (rootDir != null || !wanted.equals(arguments)) {
      launch(wanted);
    }
    rootDir = conf.get(HConstants.HBASE_DIR);
    isInUse = true;
    return server;
  }

  /** Allows another start of HBase. The caller has stopped it. */
  public synchronized void release() {
    isInUse = false;
  }

  public synchronized int port() {
    return port;
  }

  /** Ends the process, which discards the store. A second call does nothing. */
  public synchronized void close() {
    if (server != null) {
      server.close();
    }
    server = null;
    arguments = null;
    rootDir = null;
    isInUse = false;
  }

  private void launch(List<String> wanted) throws IOException {
    close();
    List<String> all = new ArrayList<>(Arrays.asList("--port", Integer.toString(port)));
    all.addAll(wanted);
    server = CellarServer.start(all.toArray(new String[0]));
    port = server.zooKeeperPort();
    arguments = wanted;
  }
}
