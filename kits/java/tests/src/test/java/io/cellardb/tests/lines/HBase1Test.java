package io.cellardb.tests.lines;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.Cellar;
import java.io.IOException;
import java.time.Duration;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.HTableDescriptor;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.HTable;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.filter.FilterBase;
import org.apache.hadoop.hbase.util.Bytes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The kit with a client of HBase 1, in the words of that line's tests. */
public class HBase1Test {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static final byte[] F = {'f'};

  /** Passes the cells whose value ends with an even digit. */
  public static class Even extends FilterBase {
    public static Even parseFrom(byte[] bytes) {
      return new Even();
    }

    @Override
    public ReturnCode filterKeyValue(Cell cell) {
      byte last = cell.getValueArray()[cell.getValueOffset() + cell.getValueLength() - 1];
      return last % 2 == 0 ? ReturnCode.INCLUDE : ReturnCode.SKIP;
    }
  }

  @BeforeAll
  static void start() throws Exception {
    assertEquals(1, UTIL.startMiniCluster().getClusterStatus().getServersSize());
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  @Test
  void createsLoadsAndDeletesTables() throws Exception {
    TableName name = TableName.valueOf("letters");
    HTable table = UTIL.createMultiRegionTable(name, F);
    UTIL.waitTableAvailable(name);
    UTIL.waitUntilNoRegionsInTransition(60_000);
    assertEquals(26, UTIL.getMetaTableRows(name).size());
    assertEquals(26 * 26 * 26, UTIL.loadTable(table, F));
    UTIL.flush(name);
    UTIL.compact(name, true);
    assertEquals(26 * 26 * 26, UTIL.countRows(table));
    assertEquals(0, UTIL.countRows(UTIL.truncateTable(name.getName())));
    UTIL.deleteTable("letters");
    assertFalse(UTIL.getHBaseAdmin().tableExists(name));
  }

  @Test
  void runsAnOwnFilterAndKeepsRowsOverARestart() throws Exception {
    HTable table = UTIL.createTable(Bytes.toBytes("numbers"), F, 3);
    assertEquals(3, table.getTableDescriptor().getFamily(F).getMaxVersions());
    UTIL.loadNumericRows(table, F, 0, 10);
    assertEquals(5, UTIL.countRows(table, new Scan().setFilter(new Even())));
    UTIL.shutdownMiniHBaseCluster();
    UTIL.restartHBaseCluster(1);
    assertEquals(10, UTIL.countRows(table.getName()));
    assertEquals(0, UTIL.countRows(UTIL.deleteTableData(table.getName())));
  }

  @Test
  void cellsExpireByTheAdvancedClock() throws IOException {
    HTableDescriptor descriptor = UTIL.createTableDescriptor(TableName.valueOf("brief"), F);
    descriptor.getFamily(F).setTimeToLive(3600);
    HTable table = UTIL.createTable(descriptor, null);
    table.put(new Put(F).addColumn(F, F, F));
    assertTrue(table.exists(new Get(F)));
    UTIL.advanceClock(Duration.ofHours(2));
    assertFalse(table.exists(new Get(F)));
  }

  @Test
  void hasTheMethodsThatHBasesBaseClassLacks() throws Exception {
    assertTrue(HBaseTestingUtility.randomFreePort() > 0);
    assertEquals(-1, UTIL.waitFor(10, 1, false, () -> false));
  }

  @Test
  void cellarResets() throws IOException {
    try (Cellar cellar = Cellar.start()) {
      cellar
          .connection()
          .getAdmin()
          .createTable(UTIL.createTableDescriptor(TableName.valueOf("t"), F));
      cellar.reset();
      assertEquals(0, cellar.connection().getAdmin().listTableNames().length);
    }
  }

  @Test
  void hadoopsFileSystemsWork() throws IOException {
    assertTrue(FileSystem.getLocal(new Configuration()).exists(new Path(".")));
    FileSystem fs = UTIL.getTestFileSystem();
    Path file = UTIL.getDataTestDirOnTestFS("file");
    try (FSDataOutputStream out = fs.create(file)) {
      out.writeInt(7);
    }
    assertTrue(fs.rename(file, file.suffix(".new")));
    assertEquals(4, fs.listStatus(file.suffix(".new"))[0].getLen());
  }
}
