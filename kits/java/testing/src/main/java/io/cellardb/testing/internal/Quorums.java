package io.cellardb.testing.internal;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HConstants;

/** The settings by which HBase's clients find ZooKeeper. */
public final class Quorums {
  private static final String CLIENT_QUORUM_KEY = "hbase.client.zookeeper.quorum";

  private Quorums() {}

  /** Points the configuration at this ZooKeeper. */
  public static void point(Configuration conf, String host, int port) {
    // A test that wrote the right port into the quorum may read it back as the whole address.
    if (!conf.get(HConstants.ZOOKEEPER_QUORUM, "").matches("(localhost|127\\.0\\.0\\.1):" + port)) {
      conf.set(HConstants.ZOOKEEPER_QUORUM, host);
    }
    conf.setInt(HConstants.ZOOKEEPER_CLIENT_PORT, port);
    // Clients prefer this quorum, and a hbase-site.xml may point it at a real cluster. If it were
    // only unset, HBaseConfiguration.create(conf) would read it from that file again.
    if (conf.get(CLIENT_QUORUM_KEY) != null) {
      conf.set(CLIENT_QUORUM_KEY, host + ":" + port);
    }
  }
}
