package io.cellardb.testing.hbase;

import java.io.File;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;

/** The methods of MiniZooKeeperCluster that every line of HBase has. */
public abstract class ZooKeeperStandIn implements ClusterProcess.Owner {
  private final Configuration conf;
  private final List<Integer> ports = new ArrayList<>();
  private int defaultPort;
  private volatile ClusterProcess process;

  protected ZooKeeperStandIn(Configuration conf) {
    this.conf = conf;
  }

  public int startup(File folder) throws IOException, InterruptedException {
    return startup(folder, 1);
  }

  /**
   * Starts one server and returns its port: the first added one, else the first free one from the
   * default port on, else any. Returns -1, as HBase does, if the added port is in use.
   */
  public synchronized int startup(File folder, int servers)
      throws IOException, InterruptedException {
    shutdown();
    int added = ports.isEmpty() ? 0 : ports.get(0);
    if (servers <= 0 || (added > 0 && !isFree(added))) {
      return -1;
    }
    int port = added > 0 ? added : defaultPort;
    while (port > 0 && !isFree(port)) {
      port++;
    }
    ClusterProcess started = new ClusterProcess(port);
    started.startZooKeeper(conf);
    process = started;
    ports.clear();
    ports.add(started.port());
    return started.port();
  }

  private static boolean isFree(int port) throws IOException {
    try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return true;
    } catch (BindException e) {
      return false;
    }
  }

  public void setDefaultClientPort(int port) {
    if (port <= 0) {
      throw new IllegalArgumentException("the default client port must be positive, not " + port);
    }
    defaultPort = port;
  }

  public void addClientPort(int port) {
    ports.add(port);
  }

  /** Has no effect: a session lasts as long as its connection. */
  public void setTickTime(int tickMs) {}

  /** Returns the port, or -1 if no server runs. */
  public int getClientPort() {
    ClusterProcess running = process;
    return running == null ? -1 : running.port();
  }

  public List<Integer> getClientPortList() {
    return ports;
  }

  @Override
  public ClusterProcess cellarProcess() {
    return process;
  }

  public int getZooKeeperServerNum() {
    return process == null ? 0 : 1;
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

  /** Ends the server, and with it an HBase that was started on this ZooKeeper. */
  public synchronized void shutdown() throws IOException {
    if (process != null) {
      process.close();
      process = null;
      ports.clear();
    }
  }
}
