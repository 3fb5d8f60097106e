package org.apache.hadoop.hbase.zookeeper;

import io.cellardb.testing.hbase.Unsupported;
import java.io.File;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.net.Address;

/**
 * The type that {@code getZkCluster()} returns, for applications without hbase-zookeeper. It cannot
 * be started by itself. With hbase-zookeeper on the class path either class may be loaded, so the
 * kit relies only on members that both have.
 */
public class MiniZooKeeperCluster {
  public MiniZooKeeperCluster() {}

  public MiniZooKeeperCluster(Configuration conf) {}

  public int startup(File folder) throws IOException, InterruptedException {
    throw Unsupported.zooKeeper("MiniZooKeeperCluster.startup");
  }

  public int startup(File folder, int servers) throws IOException, InterruptedException {
    return startup(folder);
  }

  public void setDefaultClientPort(int port) {
    throw Unsupported.zooKeeper("setDefaultClientPort");
  }

  public void addClientPort(int port) {
    throw Unsupported.zooKeeper("addClientPort");
  }

  /** Returns the port, or -1 if no server runs. */
  public int getClientPort() {
    return -1;
  }

  public List<Integer> getClientPortList() {
    return Collections.emptyList();
  }

  public Address getAddress() {
    return Address.fromParts("127.0.0.1", getClientPort());
  }

  public int getZooKeeperServerNum() {
    return 0;
  }

  public int getBackupZooKeeperServerNum() {
    return 0;
  }

  public int killCurrentActiveZooKeeperServer() throws IOException, InterruptedException {
    throw Unsupported.zooKeeper("killCurrentActiveZooKeeperServer");
  }

  public void killOneBackupZooKeeperServer() throws IOException, InterruptedException {
    throw Unsupported.zooKeeper("killOneBackupZooKeeperServer");
  }

  /** Does nothing, since this instance was never started. */
  public void shutdown() throws IOException {}
}
