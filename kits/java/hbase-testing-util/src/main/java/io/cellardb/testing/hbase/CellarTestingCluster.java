package io.cellardb.testing.hbase;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.ClusterMetrics;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.StartMiniClusterOption;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.regionserver.OnlineRegions;
import org.apache.hadoop.hbase.regionserver.Region;
import org.apache.hadoop.hbase.testing.TestingHBaseCluster;
import org.apache.hadoop.hbase.testing.TestingHBaseClusterOption;

/** The implementation of {@link TestingHBaseCluster}. */
public final class CellarTestingCluster implements TestingHBaseCluster {
  private final HBaseTestingUtility utility;
  private final StartMiniClusterOption shape;

  public CellarTestingCluster(TestingHBaseClusterOption option) {
    utility = new HBaseTestingUtility(option.conf());
    shape =
        StartMiniClusterOption.builder()
            .numRegionServers(option.getNumRegionServers())
            .createRootDir(option.isCreateRootDir())
            .createWALDir(option.isCreateWALDir())
            .build();
  }

  @Override
  public Configuration getConf() {
    return utility.getConfiguration();
  }

  @Override
  public void start() throws Exception {
    require(!isClusterRunning(), "cannot start the cluster: it is running");
    utility.startMiniCluster(shape);
  }

  @Override
  public void stop() throws Exception {
    require(isClusterRunning(), "cannot stop the cluster: it is not running");
    utility.shutdownMiniCluster();
  }

  @Override
  public boolean isClusterRunning() {
    return utility.getZkCluster() != null;
  }

  @Override
  public void startHBaseCluster() throws Exception {
    require(isClusterRunning(), "cannot start HBase alone: call start() first");
    utility.startMiniHBaseCluster(shape);
  }

  @Override
  public void stopHBaseCluster() throws Exception {
    require(isHBaseClusterRunning(), "cannot stop HBase: it is not running");
    utility.shutdownMiniHBaseCluster();
  }

  @Override
  public boolean isHBaseClusterRunning() {
    return utility.getHBaseCluster() != null;
  }

  @Override
  public Optional<ServerName> getActiveMasterAddress() {
    return readMetrics().map(ClusterMetrics::getMasterName);
  }

  @Override
  public List<ServerName> getBackupMasterAddresses() {
    return Collections.emptyList();
  }

  @Override
  public List<ServerName> getRegionServerAddresses() {
    List<ServerName> servers = new ArrayList<>();
    readMetrics().ifPresent(metrics -> servers.addAll(metrics.getLiveServerMetrics().keySet()));
    return servers;
  }

  @Override
  public void startMaster() {
    throw Unsupported.internals("startMaster");
  }

  @Override
  public void startMaster(String host, int port) {
    throw Unsupported.internals("startMaster");
  }

  @Override
  public CompletableFuture<Void> stopMaster(ServerName server) {
    throw Unsupported.internals("stopMaster");
  }

  @Override
  public void startRegionServer() throws IOException {
    runningCluster().startRegionServer();
  }

  @Override
  public void startRegionServer(String host, int port) throws IOException {
    runningCluster().startRegionServer();
  }

  @Override
  public CompletableFuture<Void> stopRegionServer(ServerName server) throws IOException {
    runningCluster().stopRegionServer(server);
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public Optional<Region> getRegion(RegionInfo region) {
    throw Unsupported.internals("getRegion");
  }

  @Override
  public Optional<OnlineRegions> getOnlineRegionsInterface(ServerName server) {
    throw Unsupported.internals("getOnlineRegionsInterface");
  }

  private MiniHBaseCluster runningCluster() {
    require(isHBaseClusterRunning(), "cannot start or stop a region server: HBase is not running");
    return utility.getHBaseCluster();
  }

  private Optional<ClusterMetrics> readMetrics() {
    MiniHBaseCluster cluster = utility.getHBaseCluster();
    try {
      return cluster == null || cluster.getNumLiveRegionServers() == 0
          ? Optional.empty()
          : Optional.of(cluster.getClusterMetrics());
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read the cluster's servers", e);
    }
  }

  private static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalStateException(message);
    }
  }
}
