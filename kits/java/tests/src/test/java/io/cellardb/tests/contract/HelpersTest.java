package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.HConstants;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.TableExistsException;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.TableNotFoundException;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptor;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.util.Bytes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The helpers of HBaseTestingUtility. */
@SuppressWarnings("static") // countRows is static in HBase 3 only.
class HelpersTest {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static final byte[] F = Bytes.toBytes("f");
  static final byte[] G = Bytes.toBytes("g");
  static final byte[][] BOTH = {F, G};
  static final TableName T = TableName.valueOf("t");

  @BeforeAll
  static void start() throws Exception {
    UTIL.startMiniCluster();
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  @AfterEach
  void dropTable() throws Exception {
    UTIL.deleteTableIfAny(T);
  }

  /** Returns the table's families and its number of regions, and deletes it. */
  static String shapeOf(Table table) throws Exception {
    String shape = families(table.getDescriptor()) + UTIL.getAdmin().getRegions(T).size();
    UTIL.deleteTable(T);
    return shape;
  }

  static String families(TableDescriptor table) {
    StringBuilder text = new StringBuilder();
    for (ColumnFamilyDescriptor f : table.getColumnFamilies()) {
      text.append(
          String.format(
              "%s/%d/%s/%d ",
              f.getNameAsString(), f.getMaxVersions(), f.getBloomFilterType(), f.getBlocksize()));
    }
    return text.toString();
  }

  @Test
  void createsTables() throws Exception {
    byte[][] splits = {Bytes.toBytes("m")};
    assertEquals("f/1/NONE/65536 1", shapeOf(UTIL.createTable(T, "f")));
    assertEquals("f/1/NONE/65536 g/1/NONE/65536 2", shapeOf(UTIL.createTable(T, BOTH, splits)));
    assertEquals("f/1/ROW/65536 2", shapeOf(UTIL.createTable(T, F, splits)));
    assertEquals("f/5/ROW/65536 1", shapeOf(UTIL.createTable(T, F, 5)));
    assertEquals("f/2/ROW/4096 g/2/ROW/4096 1", shapeOf(UTIL.createTable(T, BOTH, 2, 4096)));
    assertEquals(
        "f/2/ROW/65536 g/7/ROW/65536 1", shapeOf(UTIL.createTable(T, BOTH, new int[] {2, 7})));
    assertEquals(
        "f/2/ROW/65536 4",
        shapeOf(UTIL.createTable(T, new byte[][] {F}, 2, F, Bytes.toBytes("x"), 4)));
    assertEquals("f/1/NONE/65536 5", shapeOf(UTIL.createMultiRegionTable(T, F, 5)));
    assertEquals("f/1/ROW/65536 26", shapeOf(UTIL.createMultiRegionTable(T, F)));
    assertThrows(IOException.class, () -> UTIL.createMultiRegionTable(T, F, 2));
  }

  @Test
  void describesTables() {
    assertEquals(
        "colfamily11/3/ROW/65536 colfamily21/3/ROW/65536 colfamily31/3/ROW/65536 ",
        families(UTIL.createTableDescriptor(T)));
    assertEquals("f/1/ROW/65536 ", families(UTIL.createTableDescriptor(T, F)));
    assertEquals(25, HBaseTestingUtility.KEYS.length);
    assertEquals("yyy", Bytes.toString(HBaseTestingUtility.KEYS[24]));
  }

  @Test
  void refusesASecondTableAndAMissingOne() throws Exception {
    UTIL.createTable(T, F);
    assertThrows(TableExistsException.class, () -> UTIL.createTable(T, F));
    UTIL.getAdmin().disableTable(T);
    UTIL.waitTableDisabled(T, 10_000);
    UTIL.deleteTable(T);
    assertThrows(TableNotFoundException.class, () -> UTIL.deleteTable(T));
  }

  @Test
  void loadsAndCountsRows() throws Exception {
    Table table = UTIL.createTable(T, BOTH);
    assertEquals(17576, UTIL.loadTable(table, F));
    assertEquals("abz", Bytes.toString(HBaseTestingUtility.ROWS[51]));
    assertEquals("abz", Bytes.toString(table.get(new Get(Bytes.toBytes("abz"))).getValue(F, F)));
    UTIL.loadNumericRows(table, G, 5, 15);
    UTIL.verifyNumericRows(table, G, 5, 15, 0);
    assertThrows(AssertionError.class, () -> UTIL.verifyNumericRows(table, G, 5, 16, 0));
    UTIL.deleteNumericRows(table, G, 5, 8);
    assertEquals(7, UTIL.countRows(table, G));
    assertEquals(17583, UTIL.countRows(T));
  }

  @Test
  void emptiesTables() throws Exception {
    Table table = UTIL.createTable(T, F, new byte[][] {Bytes.toBytes("5")});
    UTIL.loadRandomRows(table, F, 16, 10);
    assertEquals(10, UTIL.countRows(table));
    assertEquals(0, UTIL.countRows(UTIL.deleteTableData(T)));
    UTIL.loadNumericRows(table, F, 0, 10);
    assertEquals(0, UTIL.countRows(UTIL.truncateTable(T, true)));
    assertEquals(2, UTIL.getMetaTableRows(T).size());
    UTIL.truncateTable(T);
    assertEquals(1, UTIL.getMetaTableRows(T).size());
  }

  @Test
  void flushesAndCompactsBeforeItReturns() throws Exception {
    Table table = UTIL.createTable(T, F);
    UTIL.loadNumericRows(table, F, 0, 10);
    UTIL.flush(T);
    UTIL.deleteNumericRows(table, F, 0, 4);
    UTIL.flush();
    assertEquals(10, UTIL.countRows(table, new Scan().setRaw(true)));
    Thread.sleep(2); // A marker of the current millisecond may be kept.
    UTIL.compact(T, true);
    assertEquals(6, UTIL.countRows(table, new Scan().setRaw(true)));
  }

  @Test
  void waits() throws Exception {
    UTIL.createTable(T, F);
    UTIL.waitTableAvailable(T);
    UTIL.waitTableEnabled(T);
    UTIL.waitUntilAllRegionsAssigned(T);
    UTIL.waitUntilNoRegionsInTransition();
    assertThrows(AssertionError.class, () -> UTIL.waitTableDisabled(T, 50));
    assertEquals(-1, UTIL.waitFor(20, 5, false, () -> false));
  }

  @Test
  void describesTheCluster() throws Exception {
    int port = UTIL.getZkCluster().getClientPort();
    assertEquals(port, UTIL.getConfiguration().getInt(HConstants.ZOOKEEPER_CLIENT_PORT, 0));
    assertEquals("127.0.0.1:" + port + ":/hbase", UTIL.getClusterKey());
    MiniHBaseCluster cluster = UTIL.getHBaseCluster();
    assertTrue(cluster.waitForActiveAndReadyMaster());
    UTIL.createTable(T, F);
    assertEquals(
        cluster.getServerHoldingMeta(),
        cluster.getServerHoldingRegion(T, UTIL.getMetaTableRows(T).get(0)));
    assertThrows(IllegalStateException.class, UTIL::startMiniCluster);
  }
}
