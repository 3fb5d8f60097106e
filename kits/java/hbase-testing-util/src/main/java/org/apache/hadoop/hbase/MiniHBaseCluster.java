package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.RegionServers;
import io.cellardb.testing.hbase.Unsupported;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.master.HMaster;
import org.apache.hadoop.hbase.regionserver.HRegion;
import org.apache.hadoop.hbase.regionserver.HRegionServer;
import org.apache.hadoop.hbase.util.JVMClusterUtil;

/**
 * The running server, with the signatures of HBase's class of this name. The methods that control a
 * master, or return a master, region server or region, throw UnsupportedOperationException.
 */
public class MiniHBaseCluster extends HBaseCluster {
  private static final long COMPACTION_MS_MAX = 600_000;
  private static final long POLL_MS = 10;

  private final RegionServers servers;
  private final CountDownLatch stopped = new CountDownLatch(1);

  /** Apart from the utility's connection, which tests close. */
  private Connection connection;

  /** Wraps a running server. Tests get their instance from {@link HBaseTestingUtility}. */
  public MiniHBaseCluster(Configuration conf, RegionServers servers) {
    super(conf);
    this.servers = servers;
  }

  public Configuration getConfiguration() {
    return getConf();
  }

  /** Returns at once whether the server runs: it is ready when its start returns. */
  @Override
  public boolean waitForActiveAndReadyMaster(long timeoutMs) throws IOException {
    return isRunning();
  }

  public int getNumLiveRegionServers() {
    return servers.countLive();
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
    Waiter.waitFor(getConf(), COMPACTION_MS_MAX, POLL_MS, () -> !isCompacting(table));
  }

  /** Returns when the server serves. The result is null, because it is no thread of this JVM. */
  public JVMClusterUtil.RegionServerThread startRegionServer() throws IOException {
    servers.start();
    return null;
  }

  public JVMClusterUtil.RegionServerThread startRegionServerAndWait(long timeoutMs)
      throws IOException {
    return startRegionServer();
  }

  /** Ignores the address, as HBase's mini cluster does. */
  @Override
  public void startRegionServer(String host, int port) throws IOException {
    servers.start();
  }

  /**
   * Returns when the server has stopped. The result is null, because it is no thread of this JVM.
   */
  public JVMClusterUtil.RegionServerThread stopRegionServer(int index) {
    stopUnchecked(index, false);
    return null;
  }

  public JVMClusterUtil.RegionServerThread stopRegionServer(int index, boolean shutdownFs) {
    return stopRegionServer(index);
  }

  @Override
  public void stopRegionServer(ServerName server) throws IOException {
    servers.stop(indexOf(server), false);
  }

  @Override
  public void killRegionServer(ServerName server) throws IOException {
    servers.stop(indexOf(server), true);
  }

  public String abortRegionServer(int index) {
    stopUnchecked(index, true);
    return "RS:" + index;
  }

  public String waitOnRegionServer(int index) {
    try {
      servers.awaitStop(index);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return "RS:" + index;
  }

  @Override
  public void waitForRegionServerToStop(ServerName server, long timeoutMs) throws IOException {
    if (Waiter.waitFor(getConf(), timeoutMs, POLL_MS, false, servers::forgetStopped) < 0) {
      throw new IOException(server + " has not stopped after " + timeoutMs + " ms");
    }
  }

  /** Returns the index of the server that holds every region; -1 during an outage. */
  public int getServerWithMeta() {
    return servers.firstLive();
  }

  public void killAll() {
    try {
      end(true);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Stops HBase. The rows are kept for the utility's next start. */
  @Override
  public void shutdown() throws IOException {
    end(false);
  }

  private synchronized void end(boolean isKill) throws IOException {
    if (!isRunning()) {
      return;
    }
    try {
      if (connection != null) {
        connection.close();
      }
    } finally {
      try {
        servers.shutdown(isKill);
      } finally {
        stopped.countDown();
      }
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

  public int getServerWith(byte[] regionName) {
    throw Unsupported.internals("getServerWith");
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

  private void stopUnchecked(int index, boolean isKill) {
    try {
      servers.stop(index, isKill);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private int indexOf(ServerName server) throws IOException {
    if (servers.countLive() == 0 || !isSameAddress(server, getServerHoldingMeta())) {
      throw new IllegalArgumentException("cannot stop " + server + ": it is no live region server");
    }
    return servers.firstLive();
  }

  private static boolean isSameAddress(ServerName one, ServerName other) {
    return one.getHostname().equalsIgnoreCase(other.getHostname())
        && one.getPort() == other.getPort();
  }

  private boolean isRunning() {
    return stopped.getCount() > 0;
  }

  private boolean isOnline(TableName table) throws IOException {
    return admin().tableExists(table) && admin().isTableEnabled(table);
  }

  @Override
  protected synchronized Admin admin() throws IOException {
    if (!isRunning()) {
      throw new IOException("cannot reach the mini cluster: it has been shut down");
    }
    if (servers.countLive() == 0) {
      throw new IOException("cannot reach the master: it stops with the last region server");
    }
    if (connection == null) {
      connection = ConnectionFactory.createConnection(getConf());
    }
    return connection.getAdmin();
  }
}
