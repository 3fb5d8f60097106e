package org.apache.hadoop.hbase.testing;

import io.cellardb.testing.hbase.CellarTestingCluster;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.regionserver.OnlineRegions;
import org.apache.hadoop.hbase.regionserver.Region;

/**
 * Cellar, with the signatures of HBase's interface of this name. The methods that add or stop a
 * master, or look into a region server, throw UnsupportedOperationException.
 */
public interface TestingHBaseCluster {
  static TestingHBaseCluster create(TestingHBaseClusterOption option) {
    return new CellarTestingCluster(option);
  }

  /** Returns the configuration, which a start points at the server. */
  Configuration getConf();

  void start() throws Exception;

  void stop() throws Exception;

  boolean isClusterRunning();

  /** Starts HBase with the same rows and port, after {@link #stopHBaseCluster}. */
  void startHBaseCluster() throws Exception;

  void stopHBaseCluster() throws Exception;

  boolean isHBaseClusterRunning();

  Optional<ServerName> getActiveMasterAddress();

  List<ServerName> getBackupMasterAddresses();

  List<ServerName> getRegionServerAddresses();

  void startMaster() throws Exception;

  void startMaster(String host, int port) throws Exception;

  CompletableFuture<Void> stopMaster(ServerName server) throws Exception;

  void startRegionServer() throws Exception;

  void startRegionServer(String host, int port) throws Exception;

  CompletableFuture<Void> stopRegionServer(ServerName server) throws Exception;

  Optional<Region> getRegion(RegionInfo region);

  Optional<OnlineRegions> getOnlineRegionsInterface(ServerName server);
}
