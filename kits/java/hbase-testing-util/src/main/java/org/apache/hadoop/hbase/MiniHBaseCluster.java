package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.ServerAsZooKeeper;
import io.cellardb.testing.hbase.Unsupported;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.CompactionState;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.master.HMaster;
import org.apache.hadoop.hbase.regionserver.HRegion;
import org.apache.hadoop.hbase.regionserver.HRegionServer;
import org.apache.hadoop.hbase.util.JVMClusterUtil;

/**
 * The running server, with the signatures of HBase's class of this name. The methods that return or
 * control a master, region server or region throw UnsupportedOperationException.
 */
public class MiniHBaseCluster extends HBaseCluster {
  private static final long COMPACTION_MS_MAX = 600_000;
  private static final long POLL_MS = 10;

  private final ServerAsZooKeeper server;
  private final CountDownLatch stopped = new CountDownLatch(1);

  /** Apart from the utility's connection, which tests close. */
  private Connection connection;

  /** Wraps a running server. Tests get their instance from {@link HBaseTestingUtility}. */
  public MiniHBaseCluster(Configuration conf, ServerAsZooKeeper server) {
    super(conf);
    this.server = server;
  }

  public Configuration getConfiguration() {
    return getConf();
  }

  /** Returns at once whether the server runs: it is ready when its start returns. */
  @Override
  public boolean waitForActiveAndReadyMaster(long timeoutMs) throws IOException {
    return isRunning();
  }

  @Override
  public ClusterMetrics getClusterMetrics() throws IOException {
    return admin().getClusterMetrics();
  }

  public int getNumLiveRegionServers() {
    return isRunning() ? 1 : 0;
  }

  /** Returns null if the table has no such region. */
  @Override
  public ServerName getServerHoldingRegion(TableName table, byte[] regionName) throws IOException {
    for (RegionInfo region : admin().getRegions(table)) {
      if (Arrays.equals(region.getRegionName(), regionName)) {
        return getServerHoldingMeta();
      }
    }
    return null;
  }

  public void flushcache() throws IOException {
    for (TableName table : admin().listTableNames()) {
      flushcache(table);
    }
  }

  public void flushcache(TableName table) throws IOException {
    if (isOnline(table)) {
      admin().flush(table);
    }
  }

  public void compact(boolean major) throws IOException {
    for (TableName table : admin().listTableNames()) {
      compact(table, major);
    }
  }

  /** Returns when the compaction has ended. */
  public void compact(TableName table, boolean major) throws IOException {
    if (!isOnline(table)) {
      return;
    }
    Admin admin = admin();
    if (major) {
      admin.majorCompact(table);
    } else {
      admin.compact(table);
    }
    Waiter.waitFor(
        getConf(),
        COMPACTION_MS_MAX,
        POLL_MS,
        () -> admin.getCompactionState(table) == CompactionState.NONE);
  }

  /** Stops the server, which discards the store. */
  @Override
  public synchronized void shutdown() throws IOException {
    if (!isRunning()) {
      return;
    }
    try {
      if (connection != null) {
        connection.close();
      }
    } finally {
      server.shutdown();
      stopped.countDown();
    }
  }

  /** Does nothing, as in HBase: {@link #shutdown} stops the server. */
  @Override
  public void close() throws IOException {}

  @Override
  public void waitUntilShutDown() {
    try {
      stopped.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public void join() {
    waitUntilShutDown();
  }

  public HMaster getMaster() {
    throw Unsupported.internals("getMaster");
  }

  public HMaster getMaster(int index) {
    throw Unsupported.internals("getMaster");
  }

  public List<JVMClusterUtil.MasterThread> getMasterThreads() {
    throw Unsupported.internals("getMasterThreads");
  }

  public List<JVMClusterUtil.MasterThread> getLiveMasterThreads() {
    throw Unsupported.internals("getLiveMasterThreads");
  }

  public JVMClusterUtil.MasterThread startMaster() throws IOException {
    throw Unsupported.internals("startMaster");
  }

  public JVMClusterUtil.MasterThread stopMaster(int index) {
    throw Unsupported.internals("stopMaster");
  }

  public String abortMaster(int index) {
    throw Unsupported.internals("abortMaster");
  }

  public String waitOnMaster(int index) {
    throw Unsupported.internals("waitOnMaster");
  }

  public HRegionServer getRegionServer(int index) {
    throw Unsupported.internals("getRegionServer");
  }

  public HRegionServer getRegionServer(ServerName name) {
    throw Unsupported.internals("getRegionServer");
  }

  public List<JVMClusterUtil.RegionServerThread> getRegionServerThreads() {
    throw Unsupported.internals("getRegionServerThreads");
  }

  public List<JVMClusterUtil.RegionServerThread> getLiveRegionServerThreads() {
    throw Unsupported.internals("getLiveRegionServerThreads");
  }

  public JVMClusterUtil.RegionServerThread startRegionServer() throws IOException {
    throw Unsupported.internals("startRegionServer");
  }

  public JVMClusterUtil.RegionServerThread startRegionServerAndWait(long timeoutMs)
      throws IOException {
    throw Unsupported.internals("startRegionServerAndWait");
  }

  public JVMClusterUtil.RegionServerThread stopRegionServer(int index) {
    throw Unsupported.internals("stopRegionServer");
  }

  public JVMClusterUtil.RegionServerThread stopRegionServer(int index, boolean shutdownFs) {
    throw Unsupported.internals("stopRegionServer");
  }

  public String abortRegionServer(int index) {
    throw Unsupported.internals("abortRegionServer");
  }

  public String waitOnRegionServer(int index) {
    throw Unsupported.internals("waitOnRegionServer");
  }

  public int getServerWith(byte[] regionName) {
    throw Unsupported.internals("getServerWith");
  }

  public int getServerWithMeta() {
    throw Unsupported.internals("getServerWithMeta");
  }

  public List<HRegion> getRegions(TableName table) {
    throw Unsupported.internals("getRegions");
  }

  public List<HRegion> getRegions(byte[] table) {
    throw Unsupported.internals("getRegions");
  }

  public List<HRegion> findRegionsForTable(TableName table) {
    throw Unsupported.internals("findRegionsForTable");
  }

  private boolean isRunning() {
    return stopped.getCount() > 0;
  }

  private boolean isOnline(TableName table) throws IOException {
    return admin().tableExists(table) && admin().isTableEnabled(table);
  }

  private synchronized Admin admin() throws IOException {
    if (!isRunning()) {
      throw new IOException("cannot reach the mini cluster: it has been shut down");
    }
    if (connection == null) {
      connection = ConnectionFactory.createConnection(getConf());
    }
    return connection.getAdmin();
  }
}
