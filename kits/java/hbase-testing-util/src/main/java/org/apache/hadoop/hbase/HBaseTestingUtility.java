package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.UtilityHelpers;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.HBaseAdmin;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;

/**
 * Starts Cellar in the place of HBase's mini cluster, with the signatures of HBase's class of this
 * name. The superclasses have the methods that several lines of HBase share, and this class adds
 * those of HBase 2.
 */
public class HBaseTestingUtility extends UtilityHelpers {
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
}
