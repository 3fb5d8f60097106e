package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/**
 * The ZooKeeper that the utility starts. It is the server also where HBase's own
 * MiniZooKeeperCluster is ahead of the kit's on the class path.
 */
public final class ServerAsZooKeeper extends MiniZooKeeperCluster implements ClusterProcess.Owner {
  private final ClusterProcess process;

  /**
   * Starts a server on this port, or on a free one if it is 0, and points the configuration at it.
   */
  public ServerAsZooKeeper(Configuration conf, int port) throws IOException {
    process = new ClusterProcess(port);
    process.startZooKeeper(conf).configure(conf);
  }

  @Override
  public ClusterProcess cellarProcess() {
    return process;
  }

  @Override
  public void shutdown() {
    process.close();
  }

  @Override
  public int getClientPort() {
    return process.port();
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
