package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.conf.Configured;
import org.apache.hadoop.hbase.ClusterStatus;
import org.apache.hadoop.hbase.HRegionInfo;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;

/** The questions to a cluster's Admin, as HBase 1 spells them. */
public abstract class ClusterView extends Configured {
  protected ClusterView(Configuration conf) {
    super(conf);
  }

  /** Returns an Admin that need not be closed. Throws if the master does not run. */
  protected abstract Admin admin() throws IOException;

  public ClusterStatus getClusterStatus() throws IOException {
    return admin().getClusterStatus();
  }

  public ServerName getServerHoldingMeta() throws IOException {
    return getClusterStatus().getServers().iterator().next();
  }

  protected boolean isCompacting(TableName table) throws IOException {
    return !admin().getCompactionState(table).name().equals("NONE");
  }

  protected static List<byte[]> regionNames(Admin admin, TableName table) throws IOException {
    return admin.getTableRegions(table).stream()
        .map(HRegionInfo::getRegionName)
        .collect(Collectors.toList());
  }

  static boolean hasRegionsInTransition(Admin admin) throws IOException {
    // The result is a Map in the first releases and a Set in later ones, so no call links to both.
    try {
      Object regions =
          ClusterStatus.class.getMethod("getRegionsInTransition").invoke(admin.getClusterStatus());
      return regions instanceof Map
          ? !((Map<?, ?>) regions).isEmpty()
          : regions != null && !((Collection<?>) regions).isEmpty();
    } catch (ReflectiveOperationException e) {
      throw new IOException("cannot list the regions in transition", e);
    }
  }
}
