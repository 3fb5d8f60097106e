package io.cellardb.testing.hbase;

import io.cellardb.testing.CellarServer;
import io.cellardb.testing.internal.Quorums;
import io.cellardb.testing.internal.ServerSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseCluster;
import org.apache.hadoop.hbase.HConstants;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.StartMiniClusterOption;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;

/** The methods of HBaseTestingUtility that start, stop and reach the cluster. */
public abstract class ClusterHelpers extends FileHelpers {
  private static final String LOOPBACK = "127.0.0.1";

  /** The server while ZooKeeper is a real one. Otherwise the ZooKeeper has the server. */
  private ClusterProcess separateProcess;

  private volatile MiniHBaseCluster cluster;
  private CellarServer server;
  private Connection connection;

  ClusterHelpers(Configuration conf) {
    super(conf);
  }

  public MiniHBaseCluster startMiniCluster() throws Exception {
    return startMiniCluster(1);
  }

  public MiniHBaseCluster startMiniCluster(boolean createWalDir) throws Exception {
    return startMiniCluster(1, false, createWalDir);
  }

  public MiniHBaseCluster startMiniCluster(int workers) throws Exception {
    return startMiniCluster(workers, false);
  }

  public MiniHBaseCluster startMiniCluster(int workers, boolean createRootDir) throws Exception {
    return startMiniCluster(workers, createRootDir, false);
  }

  public MiniHBaseCluster startMiniCluster(int workers, boolean createRootDir, boolean createWalDir)
      throws Exception {
    return startMiniCluster(
        withServers(workers).createRootDir(createRootDir).createWALDir(createWalDir).build());
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers) throws Exception {
    return startMiniCluster(workers);
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers, boolean createRootDir)
      throws Exception {
    return startMiniCluster(workers, createRootDir);
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers, String[] dataNodeHosts)
      throws Exception {
    return startMiniCluster(workers);
  }

  public MiniHBaseCluster startMiniCluster(int masters, int regionServers, int dataNodes)
      throws Exception {
    return startMiniCluster(regionServers);
  }

  /** Starts a private file system, ZooKeeper and HBase, as far as they do not run. */
  public synchronized MiniHBaseCluster startMiniCluster(StartMiniClusterOption option)
      throws Exception {
    checkStart();
    startMiniDFSCluster(option.getNumDataNodes());
    return startMiniHBaseCluster(option);
  }

  public MiniHBaseCluster startMiniHBaseCluster() throws IOException, InterruptedException {
    return startMiniHBaseCluster(1, 1);
  }

  public MiniHBaseCluster startMiniHBaseCluster(int masters, int regionServers)
      throws IOException, InterruptedException {
    return startMiniHBaseCluster(withServers(regionServers).build());
  }

  /**
   * Starts one server whatever the option's counts are, and points the configuration at it. It has
   * the rows of the last start, unless the root directory is a new one.
   *
   * @throws IllegalStateException if a cluster is running
   * @throws UnsupportedOperationException if the configuration names a coprocessor
   * @throws IOException with the server's output, if it does not start
   */
  public synchronized MiniHBaseCluster startMiniHBaseCluster(StartMiniClusterOption option)
      throws IOException, InterruptedException {
    checkStart();
    createRootDir(option.isCreateRootDir());
    if (option.isCreateWALDir()) {
      createWALRootDir();
    }
    restartHBaseCluster(option);
    return cluster;
  }

  public void restartHBaseCluster(int regionServers) throws IOException, InterruptedException {
    restartHBaseCluster(withServers(regionServers).build());
  }

  /** The server keeps its port, whichever are given. */
  public void restartHBaseCluster(int regionServers, List<Integer> ports)
      throws IOException, InterruptedException {
    restartHBaseCluster(regionServers);
  }

  /** Starts HBase on the current root directory, after stopping it if it runs. */
  public synchronized void restartHBaseCluster(StartMiniClusterOption option)
      throws IOException, InterruptedException {
    refuseCoprocessors();
    shutdownMiniHBaseCluster();
    MiniZooKeeperCluster zooKeeper = ensureZooKeeper();
    ClusterProcess process = processFor(zooKeeper);
    server = process.startHBase(conf);
    cluster = newCluster(new RegionServers(process, server.hbase(), option.getNumRegionServers()));
    String quorum = conf.get(HConstants.ZOOKEEPER_QUORUM, LOOPBACK);
    server.configure(conf);
    if (process == separateProcess) {
      int port = zooKeeper.getClientPort();
      conf.set(HConstants.ZOOKEEPER_QUORUM, quorum);
      Quorums.point(conf, LOOPBACK, port);
      ZnodeCopier.copy(
          server.address("zookeeper"),
          LOOPBACK + ":" + port,
          conf.get(HConstants.ZOOKEEPER_ZNODE_PARENT));
    }
  }

  /** Returns the object that stands for a cluster that has started. */
  protected MiniHBaseCluster newCluster(RegionServers servers) {
    return new MiniHBaseCluster(conf, servers);
  }

  /**
   * Moves the server's clock forward until its rows are discarded. HBase's utility has no such
   * method. See {@link CellarServer#advanceClock}.
   */
  public synchronized void advanceClock(Duration step) throws IOException {
    runningCluster();
    server.advanceClock(step);
  }

  private static StartMiniClusterOption.Builder withServers(int count) {
    return StartMiniClusterOption.builder().numRegionServers(count);
  }

  private void checkStart() {
    if (cluster != null && cluster.getNumLiveRegionServers() > 0) {
      throw new IllegalStateException("A mini-cluster is already running");
    }
    refuseCoprocessors();
  }

  /** A test that relies on an observer must not pass, or fail obscurely, without it. */
  private void refuseCoprocessors() {
    List<String> named = ServerSettings.findCoprocessors(conf);
    if (!named.isEmpty() && !ServerSettings.acceptsCoprocessors(conf)) {
      throw Unsupported.because(
          "The coprocessor " + named.get(0),
          "the server runs no Java",
          "to go on without it, set " + ServerSettings.ACCEPT_COPROCESSORS + " to true");
    }
  }

  private MiniZooKeeperCluster ensureZooKeeper() throws IOException, InterruptedException {
    try {
      return getZkCluster() == null ? startMiniZKCluster() : getZkCluster();
    } catch (IOException | InterruptedException | RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new IOException("cannot start ZooKeeper", e);
    }
  }

  private ClusterProcess processFor(MiniZooKeeperCluster zooKeeper) throws IOException {
    if (zooKeeper.getClientPort() < 0) {
      throw new IOException("cannot start HBase: its MiniZooKeeperCluster is not running");
    }
    // The compiler sees the kit's class, which is always an Owner. HBase's own class is none.
    Object either = zooKeeper;
    if (either instanceof ClusterProcess.Owner) {
      return ((ClusterProcess.Owner) either).cellarProcess();
    }
    if (separateProcess == null) {
      separateProcess = new ClusterProcess(0);
    }
    return separateProcess;
  }

  /** Stops everything that this utility has started, and discards the rows and files. */
  public synchronized void shutdownMiniCluster() throws IOException {
    try {
      shutdownMiniHBaseCluster();
    } finally {
      shutdownMiniZKCluster();
      shutdownMiniDFSCluster();
      cleanupTestDir();
    }
  }

  /** Also ends the server, and with it the rows. */
  @Override
  public synchronized void shutdownMiniZKCluster() throws IOException {
    if (separateProcess != null) {
      separateProcess.close();
      separateProcess = null;
    }
    super.shutdownMiniZKCluster();
  }

  /** Stops HBase. ZooKeeper goes on, and the next start has the same rows and port. */
  public synchronized void shutdownMiniHBaseCluster() throws IOException {
    MiniHBaseCluster stopped = cluster;
    cluster = null;
    try {
      closeConnection();
    } finally {
      if (stopped != null) {
        stopped.shutdown();
      }
    }
  }

  /** As {@link #shutdownMiniHBaseCluster}, but running requests get no response. */
  public synchronized void killMiniHBaseCluster() throws IOException {
    if (cluster != null) {
      cluster.killAll();
    }
    shutdownMiniHBaseCluster();
  }

  /** Returns null unless a cluster is started. */
  public MiniHBaseCluster getMiniHBaseCluster() {
    return cluster;
  }

  public MiniHBaseCluster getHBaseCluster() {
    return cluster;
  }

  public HBaseCluster getHBaseClusterInterface() {
    return cluster;
  }

  /** Returns {@code quorum:port:znode}, as MapReduce jobs and replication name a cluster. */
  public String getClusterKey() {
    return String.join(
        ":",
        conf.get(HConstants.ZOOKEEPER_QUORUM),
        conf.get(HConstants.ZOOKEEPER_CLIENT_PORT),
        conf.get(HConstants.ZOOKEEPER_ZNODE_PARENT, HConstants.DEFAULT_ZOOKEEPER_ZNODE_PARENT));
  }

  /** Returns a shared connection, which a shutdown closes. A closed one is replaced. */
  public synchronized Connection getConnection() throws IOException {
    if (connection == null || connection.isClosed()) {
      connection = ConnectionFactory.createConnection(conf);
    }
    return connection;
  }

  public synchronized void closeConnection() throws IOException {
    Connection closed = connection;
    connection = null;
    if (closed != null) {
      closed.close();
    }
  }

  public void invalidateConnection() throws IOException {
    closeConnection();
  }

  public Admin getAdmin() throws IOException {
    return getConnection().getAdmin();
  }

  public void flush() throws IOException {
    runningCluster().flushcache();
  }

  public void flush(TableName table) throws IOException {
    runningCluster().flushcache(table);
  }

  public void compact(boolean major) throws IOException {
    runningCluster().compact(major);
  }

  public void compact(TableName table, boolean major) throws IOException {
    runningCluster().compact(table, major);
  }

  public Object startMiniMapReduceCluster() throws IOException {
    throw Unsupported.because(
        "startMiniMapReduceCluster",
        "Cellar has no YARN",
        "remove the call, and jobs run in Hadoop's local runner");
  }

  /** Does nothing, as in HBase when none was started. */
  public void shutdownMiniMapReduceCluster() {}

  public Object getDFSCluster() {
    throw Unsupported.hdfs("getDFSCluster");
  }

  private MiniHBaseCluster runningCluster() {
    MiniHBaseCluster running = cluster;
    if (running == null) {
      throw new IllegalStateException("no mini cluster is running: call startMiniCluster() first");
    }
    return running;
  }
}
