package io.cellardb.testing.hbase;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.ZKConfig;

/** The part of HBase 1's ZooKeeperWatcher that says where ZooKeeper is. */
public final class QuorumWatcher {
  private final Configuration conf;

  public QuorumWatcher(Configuration conf) {
    this.conf = conf;
  }

  /** Returns {@code host:port}. */
  public String getQuorum() {
    return ZKConfig.getZKQuorumServersString(conf);
  }
}
