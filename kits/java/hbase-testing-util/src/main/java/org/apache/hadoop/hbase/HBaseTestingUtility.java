package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.CreationHelpers;
import io.cellardb.testing.hbase.Unsupported;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptor;
import org.apache.hadoop.hbase.client.HBaseAdmin;
import org.apache.hadoop.hbase.client.RegionInfo;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.regionserver.HRegion;
import org.apache.hadoop.hbase.regionserver.HRegionServer;

/**
 * Starts Cellar in the place of HBase's mini cluster, with the signatures of HBase's class of this
 * name. The superclasses have the methods that several lines of HBase share, and this class adds
 * those of HBase 2. The ones for a server's objects throw UnsupportedOperationException.
 *
 * <p>Overloads with a parameter of a server's type are left out, because javac would then need
 * hbase-server for every call of that name. Hadoop's mini clusters are declared as Object, because
 * their classes are in Hadoop's test jars.
 */
public class HBaseTestingUtility extends CreationHelpers {
  public HBaseTestingUtility() {
    this(null);
  }

  /** Uses this very configuration, which a start points at the server. */
  public HBaseTestingUtility(Configuration conf) {
    super(conf);
  }

  public static HBaseTestingUtility createLocalHTU() {
    return new HBaseTestingUtility();
  }

  public static HBaseTestingUtility createLocalHTU(Configuration conf) {
    return new HBaseTestingUtility(conf);
  }

  public HBaseAdmin getHBaseAdmin() throws IOException {
    return (HBaseAdmin) getAdmin();
  }

  public int countRows(Table table) throws IOException {
    return count(table);
  }

  public int countRows(Table table, byte[]... families) throws IOException {
    return count(table, families);
  }

  public int countRows(Table table, Scan scan) throws IOException {
    return count(table, scan);
  }

  public HTableDescriptor createTableDescriptor(String name) {
    return createTableDescriptor(TableName.valueOf(name));
  }

  public HTableDescriptor createTableDescriptor(TableName name) {
    return new HTableDescriptor(describe(name));
  }

  public HTableDescriptor createTableDescriptor(TableName name, byte[] family) {
    return createTableDescriptor(name, new byte[][] {family}, 1);
  }

  public HTableDescriptor createTableDescriptor(TableName name, byte[][] families, int versions) {
    return new HTableDescriptor(describe(name, families, versions));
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
