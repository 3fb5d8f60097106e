package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.SharedAsyncConnection;
import io.cellardb.testing.hbase.UtilityHelpers;
import java.io.IOException;
import java.net.UnknownHostException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.AsyncConnection;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;

/**
 * Starts Cellar in the place of HBase's mini cluster, with the signatures of HBase's class of this
 * name. The superclasses have the methods that several lines of HBase share, and this class adds
 * those of HBase 3.
 */
public class HBaseTestingUtility extends UtilityHelpers {
  private final SharedAsyncConnection asyncConnection = new SharedAsyncConnection();

  public HBaseTestingUtility() {
    this(null);
  }

  /** Uses this very configuration, which a start points at the server. */
  public HBaseTestingUtility(Configuration conf) {
    super(conf);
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

  /** The name is spelt as in HBase. */
  public String getRpcConnnectionURI() throws UnknownHostException {
    return "hbase+rpc://" + conf.get("hbase.masters");
  }

  public String getZkConnectionURI() {
    // The cluster's key is quorum:port:znode.
    return "hbase+zk://" + getClusterKey().replaceFirst(":/", "/");
  }

  public static int countRows(Table table) throws IOException {
    return count(table);
  }

  public static int countRows(Table table, Scan scan) throws IOException {
    return count(table, scan);
  }

  public TableDescriptorBuilder createModifyableTableDescriptor(String name) {
    return TableDescriptorBuilder.newBuilder(describe(TableName.valueOf(name)));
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
