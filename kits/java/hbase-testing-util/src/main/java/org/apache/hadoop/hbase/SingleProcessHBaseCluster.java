package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.RegionServers;
import org.apache.hadoop.conf.Configuration;

/** HBase 3's name for {@link MiniHBaseCluster}. */
public class SingleProcessHBaseCluster extends MiniHBaseCluster {
  SingleProcessHBaseCluster(Configuration conf, RegionServers servers) {
    super(conf, servers);
  }
}
