package io.cellardb.testing.hbase;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptor;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.regionserver.HRegion;
import org.apache.hadoop.hbase.regionserver.HRegionServer;

/**
 * The other methods that HBaseTestingUtility has in both HBase 2 and 3. The ones for a server's
 * objects throw UnsupportedOperationException.
 *
 * <p>Overloads with a parameter of a server's type are left out, because javac would then need
 * hbase-server for every call of that name. Hadoop's mini clusters are declared as Object, because
 * their classes are in Hadoop's test jars.
 */
public abstract class UtilityHelpers extends CreationHelpers {
  protected UtilityHelpers(Configuration conf) {
    super(conf);
  }

  public int countRows(Table table, byte[]... families) throws IOException {
    return count(table, families);
  }

  public static void modifyTableSync(Admin admin, TableDescriptor table)
      throws IOException, InterruptedException {
    admin.modifyTable(table);
  }

  public HRegionServer getRSForFirstRegionInTable(TableName table)
      throws IOException, InterruptedException {
    throw Unsupported.internals("getRSForFirstRegionInTable");
  }

  public HRegion getSplittableRegion(TableName table, int attemptsMax) {
    throw Unsupported.internals("getSplittableRegion");
  }

  public HRegion createLocalHRegion(TableDescriptor table, byte[] startKey, byte[] endKey)
      throws IOException {
    throw Unsupported.internals("createLocalHRegion");
  }

  public HRegion createLocalHRegion(RegionInfo region, TableDescriptor table) throws IOException {
    throw Unsupported.internals("createLocalHRegion");
  }

  public HRegion createTestRegion(String table, ColumnFamilyDescriptor family) throws IOException {
    throw Unsupported.internals("createTestRegion");
  }

  public static HRegion createRegionAndWAL(
      RegionInfo region, Path root, Configuration conf, TableDescriptor table) throws IOException {
    throw Unsupported.internals("createRegionAndWAL");
  }

  public void expireMasterSession() throws Exception {
    throw Unsupported.internals("expireMasterSession");
  }

  public void expireRegionServerSession(int index) throws Exception {
    throw Unsupported.internals("expireRegionServerSession");
  }
}
