package org.apache.hadoop.hbase.zookeeper;

import io.cellardb.testing.hbase.ZooKeeperStandIn;
import org.apache.hadoop.conf.Configuration;

/**
 * A server in the role of ZooKeeper. The class of this name in hbase-server may be loaded instead.
 */
public class MiniZooKeeperCluster extends ZooKeeperStandIn {
  public MiniZooKeeperCluster() {
    this(new Configuration(false));
  }

  public MiniZooKeeperCluster(Configuration conf) {
    super(conf);
  }
}
