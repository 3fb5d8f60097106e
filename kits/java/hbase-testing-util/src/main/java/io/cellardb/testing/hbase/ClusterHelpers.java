package io.cellardb.testing.hbase;

import java.io.File;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseCluster;
import org.apache.hadoop.hbase.HBaseZKTestingUtility;
import org.apache.hadoop.hbase.HConstants;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.StartMiniClusterOption;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.HBaseAdmin;

/** The methods of HBaseTestingUtility that start, stop and reach the cluster. */
public abstract class ClusterHelpers extends HBaseZKTestingUtility {
  private static final String[] COPROCESSOR_KEYS = {
    "hbase.coprocessor.region.classes",
    "hbase.coprocessor.user.region.classes",
    "hbase.coprocessor.master.classes",
    "hbase.coprocessor.regionserver.classes",
    "hbase.coprocessor.wal.classes"
  };
  private static final List<String> BUILT_IN_ENDPOINTS =
      Arrays.asList(
          "org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint",
          "org.apache.hadoop.hbase.coprocessor.AggregateImplementation");

  private volatile MiniHBaseCluster cluster;
  private Connection connection;

  ClusterHelpers(Configuration conf) {
    super(conf);
  }

  public MiniHBaseCluster startMiniCluster() throws Exception {
    return startMiniCluster(StartMiniClusterOption.builder().build());
  }

  public MiniHBaseCluster startMiniCluster(boolean createWalDir) throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int workers) throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int workers, boolean createRootDir) throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int workers, boolean createRootDir, boolean createWalDir)
      throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers) throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers, boolean createRootDir)
      throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int masters, int workers, String[] dataNodeHosts)
      throws Exception {
    return startMiniCluster();
  }

  public MiniHBaseCluster startMiniCluster(int masters, int regionServers, int dataNodes)
      throws Exception {
    return startMiniCluster();
  }

  /** Starts one server whatever the option's counts are. See {@link #startMiniHBaseCluster()}. */
  public MiniHBaseCluster startMiniCluster(StartMiniClusterOption option) throws Exception {
    return startMiniHBaseCluster();
  }

  public MiniHBaseCluster startMiniHBaseCluster(StartMiniClusterOption option)
      throws IOException, InterruptedException {
    return startMiniHBaseCluster();
  }

  public MiniHBaseCluster startMiniHBaseCluster(int masters, int regionServers)
      throws IOException, InterruptedException {
    return startMiniHBaseCluster();
  }

  /**
   * Starts an empty server, and points the configuration at it.
   *
   * @throws IllegalStateException if a cluster is running
   * @throws UnsupportedOperationException if the configuration names a coprocessor
   * @throws IOException with the server's output, if it does not start
   */
  public synchronized MiniHBaseCluster startMiniHBaseCluster()
      throws IOException, InterruptedException {
    if (cluster != null && cluster.getNumLiveRegionServers() > 0) {
      throw new IllegalStateException("A mini-cluster is already running");
    }
    refuseCoprocessors();
    closeConnection();
    cluster = new MiniHBaseCluster(conf, ensureServer());
    // Bulk loads stage their files here, and the default is a folder of HDFS.
    conf.set("hbase.fs.tmp.dir", getDataTestDirOnTestFS("hbase-staging").toString());
    return cluster;
  }

  /** A test that relies on an observer must not pass, or fail obscurely, without it. */
  private void refuseCoprocessors() {
    for (String key : COPROCESSOR_KEYS) {
      for (String name : conf.getTrimmedStrings(key)) {
        if (!BUILT_IN_ENDPOINTS.contains(name)) {
          throw Unsupported.internals("The coprocessor " + name + " in " + key);
        }
      }
    }
  }

  public void shutdownMiniCluster() throws IOException {
    try {
      shutdownMiniHBaseCluster();
    } finally {
      shutdownMiniZKCluster();
      cleanupTestDir();
    }
  }

  /** Stops the server, which discards the store. The next start uses the same port. */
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

  public void killMiniHBaseCluster() throws IOException {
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

  public HBaseAdmin getHBaseAdmin() throws IOException {
    return (HBaseAdmin) getAdmin();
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

  /** Returns the local file system. */
  public FileSystem getTestFileSystem() throws IOException {
    return FileSystem.getLocal(conf);
  }

  public Path getDataTestDirOnTestFS() throws IOException {
    return new Path(new File(getDataTestDir("fs").toString()).toURI());
  }

  public Path getDataTestDirOnTestFS(String name) throws IOException {
    return new Path(getDataTestDirOnTestFS(), name);
  }

  public boolean cleanupDataTestDirOnTestFS() throws IOException {
    return getTestFileSystem().delete(getDataTestDirOnTestFS(), true);
  }

  public boolean cleanupDataTestDirOnTestFS(String name) throws IOException {
    return getTestFileSystem().delete(getDataTestDirOnTestFS(name), true);
  }

  /** Returns a local folder. The server keeps no files there. */
  public Path getDefaultRootDirPath() throws IOException {
    return getDataTestDirOnTestFS("hbase");
  }

  public Path createRootDir() throws IOException {
    Path root = getDefaultRootDirPath();
    getTestFileSystem().mkdirs(root);
    conf.set(HConstants.HBASE_DIR, root.toString());
    return root;
  }

  private MiniHBaseCluster runningCluster() {
    MiniHBaseCluster running = cluster;
    if (running == null) {
      throw new IllegalStateException("no mini cluster is running: call startMiniCluster() first");
    }
    return running;
  }
}
