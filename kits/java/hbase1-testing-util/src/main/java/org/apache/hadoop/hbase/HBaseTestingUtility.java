package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.Ports;
import io.cellardb.testing.hbase.RowHelpers;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.HBaseAdmin;
import org.apache.hadoop.hbase.client.HTable;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.regionserver.BloomType;
import org.apache.hadoop.hbase.util.Bytes;

/**
 * Starts Cellar in the place of HBase 1's mini cluster, with the common methods of its class of
 * this name. The superclasses are compiled from the sources of cellar-hbase-testing-util.
 */
public class HBaseTestingUtility extends RowHelpers {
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

  /** Returns a port that is free now. HBase 1 has this method here, not in the base class. */
  public static int randomFreePort() {
    return Ports.findFree();
  }

  public HBaseAdmin getHBaseAdmin() throws IOException {
    return (HBaseAdmin) getAdmin();
  }

  public Table createTable(TableName name, String family) throws IOException {
    return createTable(name, Bytes.toBytes(family));
  }

  public Table createTable(TableName name, String[] families) throws IOException {
    return createTable(name, Bytes.toByteArrays(families));
  }

  public HTable createTable(TableName name, byte[] family) throws IOException {
    return createTable(name, new byte[][] {family});
  }

  public HTable createTable(TableName name, byte[][] families) throws IOException {
    return createTable(name, families, (byte[][]) null);
  }

  public HTable createTable(TableName name, byte[][] families, byte[][] splitKeys)
      throws IOException {
    return createTable(new HTableDescriptor(name), families, splitKeys, conf);
  }

  public HTable createTable(TableName name, byte[] family, byte[][] splitKeys) throws IOException {
    return createTable(name, new byte[][] {family}, 1, splitKeys);
  }

  public HTable createTable(TableName name, byte[] family, int versions) throws IOException {
    return createTable(name, new byte[][] {family}, versions);
  }

  public HTable createTable(TableName name, byte[][] families, int versions) throws IOException {
    return createTable(name, families, versions, null);
  }

  public HTable createTable(TableName name, byte[][] families, int versions, byte[][] splitKeys)
      throws IOException {
    return createTable(createTableDescriptor(name, families, versions), splitKeys);
  }

  public HTable createTable(byte[] name, byte[] family) throws IOException {
    return createTable(TableName.valueOf(name), family);
  }

  public HTable createTable(byte[] name, byte[][] families) throws IOException {
    return createTable(TableName.valueOf(name), families);
  }

  public HTable createTable(byte[] name, byte[] family, int versions) throws IOException {
    return createTable(TableName.valueOf(name), family, versions);
  }

  public HTable createTable(byte[] name, byte[][] families, int versions) throws IOException {
    return createTable(TableName.valueOf(name), families, versions);
  }

  public HTable createTable(byte[] name, byte[] family, byte[][] splitKeys) throws IOException {
    return createTable(TableName.valueOf(name), family, splitKeys);
  }

  public HTable createTable(byte[] name, byte[][] families, byte[][] splitKeys) throws IOException {
    return createTable(TableName.valueOf(name), families, 1, splitKeys);
  }

  public HTable createTable(HTableDescriptor table, byte[][] families, Configuration unused)
      throws IOException {
    return createTable(table, families, null, unused);
  }

  /** Adds the families to the descriptor, without a Bloom filter, as HBase does. */
  public HTable createTable(
      HTableDescriptor table, byte[][] families, byte[][] splitKeys, Configuration unused)
      throws IOException {
    for (byte[] family : families) {
      table.addFamily(new HColumnDescriptor(family).setBloomFilterType(BloomType.NONE));
    }
    return createTable(table, splitKeys);
  }

  /** Creates the table, with one region if {@code splitKeys} is null, and returns it. */
  public HTable createTable(HTableDescriptor table, byte[][] splitKeys) throws IOException {
    getAdmin().createTable(table, splitKeys);
    return (HTable) getConnection().getTable(table.getTableName());
  }

  public HTable createMultiRegionTable(TableName name, byte[] family) throws IOException {
    return createTable(name, family, KEYS_FOR_HBA_CREATE_TABLE);
  }

  public HTable createMultiRegionTable(TableName name, byte[][] families) throws IOException {
    return createTable(name, families, KEYS_FOR_HBA_CREATE_TABLE);
  }

  public HTable createMultiRegionTable(TableName name, byte[] family, int regions)
      throws IOException {
    return createTable(name, new byte[][] {family}, evenSplitKeys(name, regions));
  }

  public HTableDescriptor createTableDescriptor(TableName name, byte[] family) {
    return createTableDescriptor(name, new byte[][] {family}, 1);
  }

  public HTableDescriptor createTableDescriptor(TableName name, byte[][] families, int versions) {
    HTableDescriptor table = new HTableDescriptor(name);
    for (byte[] family : families) {
      table.addFamily(new HColumnDescriptor(family).setMaxVersions(versions));
    }
    return table;
  }

  public void deleteTable(String name) throws IOException {
    deleteTable(TableName.valueOf(name));
  }

  public void deleteTable(byte[] name) throws IOException {
    deleteTable(TableName.valueOf(name));
  }

  @Override
  public HTable deleteTableData(TableName name) throws IOException {
    return (HTable) super.deleteTableData(name);
  }

  public HTable deleteTableData(byte[] name) throws IOException {
    return deleteTableData(TableName.valueOf(name));
  }

  @Override
  public HTable truncateTable(TableName name) throws IOException {
    return (HTable) super.truncateTable(name);
  }

  @Override
  public HTable truncateTable(TableName name, boolean preserveRegions) throws IOException {
    return (HTable) super.truncateTable(name, preserveRegions);
  }

  public HTable truncateTable(byte[] name) throws IOException {
    return truncateTable(TableName.valueOf(name));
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
}
