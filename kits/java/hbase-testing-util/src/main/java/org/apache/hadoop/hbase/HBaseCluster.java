package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.ClusterView;
import io.cellardb.testing.hbase.Unsupported;
import java.io.Closeable;
import java.io.IOException;
import java.util.Arrays;
import org.apache.hadoop.conf.Configuration;

/** A cluster as its clients see it, with the signatures of HBase's class of this name. */
public abstract class HBaseCluster extends ClusterView implements Closeable {
  public HBaseCluster(Configuration conf) {
    super(conf);
  }

  /** Returns null if the table has no such region. */
  public ServerName getServerHoldingRegion(TableName table, byte[] regionName) throws IOException {
    for (byte[] name : regionNames(admin(), table)) {
      if (Arrays.equals(name, regionName)) {
        return getServerHoldingMeta();
      }
    }
    return null;
  }

  public abstract boolean waitForActiveAndReadyMaster(long timeoutMs) throws IOException;

  public abstract void waitUntilShutDown() throws IOException;

  public abstract void shutdown() throws IOException;

  public boolean waitForActiveAndReadyMaster() throws IOException {
    return waitForActiveAndReadyMaster(Long.MAX_VALUE);
  }

  public boolean isDistributedCluster() {
    return false;
  }

  public abstract void startRegionServer(String host, int port) throws IOException;

  public abstract void stopRegionServer(ServerName server) throws IOException;

  public abstract void killRegionServer(ServerName server) throws IOException;

  public abstract void waitForRegionServerToStop(ServerName server, long timeoutMs)
      throws IOException;

  public void startMaster(String host, int port) throws IOException {
    throw Unsupported.internals("startMaster");
  }

  public void stopMaster(ServerName server) throws IOException {
    throw Unsupported.internals("stopMaster");
  }

  public void killMaster(ServerName server) throws IOException {
    throw Unsupported.internals("killMaster");
  }

  public void waitForMasterToStop(ServerName server, long timeoutMs) throws IOException {
    throw Unsupported.internals("waitForMasterToStop");
  }
}
