package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.ServerAsZooKeeper;
import io.cellardb.testing.hbase.Unsupported;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/** The ZooKeeper part of {@link HBaseTestingUtility}. Starting it starts the whole server. */
public class HBaseZKTestingUtility extends HBaseCommonTestingUtility {
  private static final String PORT_KEY = "test.hbase.zookeeper.property.clientPort";

  private volatile ServerAsZooKeeper zooKeeper;

  public HBaseZKTestingUtility() {
    this(null);
  }

  public HBaseZKTestingUtility(Configuration conf) {
    super(conf);
  }

  public MiniZooKeeperCluster startMiniZKCluster() throws Exception {
    return startMiniZKCluster(1);
  }

  /**
   * Starts one server, on the first of these ports, else on the port that the setting
   * test.hbase.zookeeper.property.clientPort names, else on a free one.
   */
  public MiniZooKeeperCluster startMiniZKCluster(int servers, int... ports) throws Exception {
    return startServer(ports != null && ports.length > 0 ? ports[0] : 0);
  }

  /** Returns null unless it is started. */
  public MiniZooKeeperCluster getZkCluster() {
    return zooKeeper;
  }

  public void setZkCluster(MiniZooKeeperCluster other) {
    throw Unsupported.zooKeeper("setZkCluster");
  }

  public synchronized void shutdownMiniZKCluster() throws IOException {
    if (zooKeeper != null) {
      zooKeeper.shutdown();
      zooKeeper = null;
    }
  }

  /** Starts the server unless it runs, and returns it. */
  protected final synchronized ServerAsZooKeeper ensureServer() throws IOException {
    if (zooKeeper == null) {
      return startServer(0);
    }
    zooKeeper.ensureRunning();
    return zooKeeper;
  }

  private synchronized ServerAsZooKeeper startServer(int port) throws IOException {
    if (zooKeeper != null) {
      throw new IOException("cannot start ZooKeeper: it is already running");
    }
    ServerAsZooKeeper started =
        new ServerAsZooKeeper(conf, port > 0 ? port : conf.getInt(PORT_KEY, 0));
    started.ensureRunning();
    zooKeeper = started;
    return started;
  }
}
