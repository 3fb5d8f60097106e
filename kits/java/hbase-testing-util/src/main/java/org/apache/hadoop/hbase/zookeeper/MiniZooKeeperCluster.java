package org.apache.hadoop.hbase.zookeeper;

import io.cellardb.testing.hbase.Unsupported;
import io.cellardb.testing.hbase.ZooKeeperStandIn;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.net.Address;

/**
 * A server in the role of ZooKeeper, with the signatures of HBase's class of this name. With
 * hbase-zookeeper on the class path either class may be loaded, so the kit relies only on members
 * that both have.
 */
public class MiniZooKeeperCluster extends ZooKeeperStandIn {
  public MiniZooKeeperCluster() {
    this(new Configuration(false));
  }

  public MiniZooKeeperCluster(Configuration conf) {
    super(conf);
  }

  public Address getAddress() {
    return Address.fromParts("127.0.0.1", getClientPort());
  }

  List<?> getZooKeeperServers() {
    throw Unsupported.zooKeeper("getZooKeeperServers");
  }
}
