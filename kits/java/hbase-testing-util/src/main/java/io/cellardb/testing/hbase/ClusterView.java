package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.conf.Configured;
import org.apache.hadoop.hbase.ClusterMetrics;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.CompactionState;
import org.apache.hadoop.hbase.client.RegionInfo;

/** The questions to a cluster's Admin, as HBase 2 and 3 spell them. */
public abstract class ClusterView extends Configured {
  protected ClusterView(Configuration conf) {
    super(conf);
  }

  /** Returns an Admin that need not be closed. Throws if the master does not run. */
  protected abstract Admin admin() throws IOException;

  public ClusterMetrics getClusterMetrics() throws IOException {
    return admin().getClusterMetrics();
  }

  public ServerName getServerHoldingMeta() throws IOException {
    return getClusterMetrics().getLiveServerMetrics().keySet().iterator().next();
  }

  protected boolean isCompacting(TableName table) throws IOException {
    return admin().getCompactionState(table) != CompactionState.NONE;
  }

  protected static List<byte[]> regionNames(Admin admin, TableName table) throws IOException {
    return admin.getRegions(table).stream()
        .map(RegionInfo::getRegionName)
        .collect(Collectors.toList());
  }

  static boolean hasRegionsInTransition(Admin admin) throws IOException {
    return !admin.getClusterMetrics().getRegionStatesInTransition().isEmpty();
  }
}
