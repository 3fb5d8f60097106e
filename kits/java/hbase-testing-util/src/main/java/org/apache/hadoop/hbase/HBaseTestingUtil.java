package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.CreationHelpers;
import io.cellardb.testing.hbase.RegionServers;
import io.cellardb.testing.hbase.SharedAsyncConnection;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.AsyncConnection;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;

/** The utility of HBase 3's own tests and of Phoenix. See {@link HBaseTestingUtility}. */
public class HBaseTestingUtil extends CreationHelpers {
  private final SharedAsyncConnection asyncConnection = new SharedAsyncConnection();

  public HBaseTestingUtil() {
    this(null);
  }

  /** Uses this very configuration, which a start points at the server. */
  public HBaseTestingUtil(Configuration conf) {
    super(conf);
  }

  @Override
  protected MiniHBaseCluster newCluster(RegionServers servers) {
    return new SingleProcessHBaseCluster(conf, servers);
  }

  @Override
  public SingleProcessHBaseCluster startMiniCluster() throws Exception {
    return (SingleProcessHBaseCluster) super.startMiniCluster();
  }

  @Override
  public SingleProcessHBaseCluster startMiniCluster(int workers) throws Exception {
    return (SingleProcessHBaseCluster) super.startMiniCluster(workers);
  }

  public SingleProcessHBaseCluster startMiniCluster(StartTestingClusterOption option)
      throws Exception {
    return (SingleProcessHBaseCluster) startMiniCluster(option.shape);
  }

  @Override
  public SingleProcessHBaseCluster startMiniHBaseCluster()
      throws IOException, InterruptedException {
    return (SingleProcessHBaseCluster) super.startMiniHBaseCluster();
  }

  @Override
  public SingleProcessHBaseCluster startMiniHBaseCluster(int masters, int regionServers)
      throws IOException, InterruptedException {
    return (SingleProcessHBaseCluster) super.startMiniHBaseCluster(masters, regionServers);
  }

  public SingleProcessHBaseCluster startMiniHBaseCluster(StartTestingClusterOption option)
      throws IOException, InterruptedException {
    return (SingleProcessHBaseCluster) startMiniHBaseCluster(option.shape);
  }

  public void restartHBaseCluster(StartTestingClusterOption option)
      throws IOException, InterruptedException {
    restartHBaseCluster(option.shape);
  }

  @Override
  public SingleProcessHBaseCluster getMiniHBaseCluster() {
    return (SingleProcessHBaseCluster) super.getMiniHBaseCluster();
  }

  @Override
  public SingleProcessHBaseCluster getHBaseCluster() {
    return (SingleProcessHBaseCluster) super.getHBaseCluster();
  }

  /** Returns a shared connection, which a shutdown closes. HBase declares a type of its server. */
  public AsyncConnection getAsyncConnection() throws IOException {
    return asyncConnection.get(conf);
  }

  @Override
  public synchronized void closeConnection() throws IOException {
    try (SharedAsyncConnection closed = asyncConnection) {
      super.closeConnection();
    }
  }

  public static int countRows(Table table) throws IOException {
    return count(table);
  }

  public static int countRows(Table table, byte[]... families) throws IOException {
    return count(table, families);
  }

  public static int countRows(Table table, Scan scan) throws IOException {
    return count(table, scan);
  }

  public TableDescriptor createTableDescriptor(TableName name) {
    return describe(name);
  }

  public TableDescriptor createTableDescriptor(TableName name, byte[] family) {
    return describe(name, new byte[][] {family}, 1);
  }

  public TableDescriptor createTableDescriptor(TableName name, byte[][] families, int versions) {
    return describe(name, families, versions);
  }
}
