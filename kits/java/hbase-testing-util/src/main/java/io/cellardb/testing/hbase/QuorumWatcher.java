package io.cellardb.testing.hbase;

import java.io.Closeable;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.zookeeper.ZKConfig;
import org.apache.hadoop.hbase.zookeeper.ZNodePaths;

/**
 * The part of HBase's ZKWatcher that says where ZooKeeper is. It has another name, because a class
 * of that name would hide the real one from an application that uses it.
 */
public final class QuorumWatcher implements Closeable {
  private final Configuration conf;

  public QuorumWatcher(Configuration conf) {
    this.conf = conf;
  }

  /** Returns {@code host:port}. */
  public String getQuorum() {
    return ZKConfig.getZKQuorumServersString(conf);
  }

  public ZNodePaths getZNodePaths() {
    return new ZNodePaths(conf);
  }

  public Configuration getConfiguration() {
    return conf;
  }

  /** Does nothing, because there is no session. */
  @Override
  public void close() {}
}
