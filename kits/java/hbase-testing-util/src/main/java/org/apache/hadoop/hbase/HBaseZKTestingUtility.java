package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.QuorumWatcher;
import io.cellardb.testing.hbase.ServerAsZooKeeper;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/**
 * The ZooKeeper part of {@link HBaseTestingUtility}. HBase's own class of this name may be ahead on
 * the class path, so the subclasses use only members that both have.
 */
public class HBaseZKTestingUtility extends HBaseCommonTestingUtility {
  private static final String PORT_KEY = "test.hbase.zookeeper.property.clientPort";

  private volatile MiniZooKeeperCluster zooKeeper;
  private boolean isHandedOver;

  public HBaseZKTestingUtility() {
    this(null);
  }

  public HBaseZKTestingUtility(Configuration conf) {
    // The base class may be that of hbase-common's test jar, which in HBase 1 would keep a null.
    super(conf == null ? HBaseConfiguration.create() : conf);
  }

  public MiniZooKeeperCluster startMiniZKCluster() throws Exception {
    return startMiniZKCluster(1);
  }

  /**
   * Starts one server, on the first of these ports, else on the port that the setting
   * test.hbase.zookeeper.property.clientPort names, else on a free one.
   */
  public synchronized MiniZooKeeperCluster startMiniZKCluster(int servers, int... ports)
      throws Exception {
    if (zooKeeper != null) {
      throw new IOException("cannot start ZooKeeper: it is already running");
    }
    boolean isChosen = ports != null && ports.length > 0 && ports[0] > 0;
    zooKeeper = new ServerAsZooKeeper(conf, isChosen ? ports[0] : conf.getInt(PORT_KEY, 0));
    return zooKeeper;
  }

  /** Returns null unless it is started. */
  public MiniZooKeeperCluster getZkCluster() {
    return zooKeeper;
  }

  /** Lets HBase use this started ZooKeeper. The caller shuts it down. */
  public synchronized void setZkCluster(MiniZooKeeperCluster started) {
    conf.setInt(HConstants.ZOOKEEPER_CLIENT_PORT, started.getClientPort());
    zooKeeper = started;
    isHandedOver = true;
  }

  public synchronized void shutdownMiniZKCluster() throws IOException {
    if (zooKeeper != null && !isHandedOver) {
      zooKeeper.shutdown();
      zooKeeper = null;
    }
  }

  public QuorumWatcher getZooKeeperWatcher() throws IOException {
    return new QuorumWatcher(conf);
  }
}
