package io.cellardb.testing.hbase;

import io.cellardb.testing.CellarServer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/**
 * The server, in the role that starts first and stops last. It keeps its port when HBase is stopped
 * and started again, because clients have been configured with it.
 */
public final class ServerAsZooKeeper extends MiniZooKeeperCluster {
  /** Further options of {@code cellar serve}, separated by commas. */
  private static final String ARGUMENTS_KEY = "cellar.serve.arguments";

  private final Configuration conf;
  private int port;
  private CellarServer server;

  /** Prepares a server on this port, or on a free one if it is 0. */
  public ServerAsZooKeeper(Configuration conf, int port) {
    this.conf = conf;
    this.port = port;
  }

  /** Starts an empty server unless one runs, and points the configuration at it. */
  public synchronized void ensureRunning() throws IOException {
    if (server == null) {
      List<String> arguments = new ArrayList<>(Arrays.asList("--port", Integer.toString(port)));
      Collections.addAll(arguments, conf.getTrimmedStrings(ARGUMENTS_KEY));
      server = CellarServer.start(arguments.toArray(new String[0]));
      port = server.zooKeeperPort();
    }
    server.configure(conf);
  }

  @Override
  public synchronized void shutdown() {
    if (server != null) {
      server.close();
      server = null;
    }
  }

  @Override
  public synchronized int getClientPort() {
    return port;
  }

  @Override
  public List<Integer> getClientPortList() {
    return Collections.singletonList(getClientPort());
  }

  @Override
  public int getZooKeeperServerNum() {
    return 1;
  }

  @Override
  public int killCurrentActiveZooKeeperServer() {
    throw Unsupported.zooKeeper("killCurrentActiveZooKeeperServer");
  }
}
