package io.cellardb.tests.lines;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseTestingUtil;
import org.apache.hadoop.hbase.SingleProcessHBaseCluster;
import org.apache.hadoop.hbase.StartTestingClusterOption;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.util.Bytes;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** HBaseTestingUtil with a client of HBase 3, in the words of that line's tests. */
class HBase3Test {
  static final HBaseTestingUtil UTIL = new HBaseTestingUtil();
  static final byte[] F = {'f'};

  @BeforeAll
  static void start() throws Exception {
    SingleProcessHBaseCluster cluster =
        UTIL.startMiniCluster(StartTestingClusterOption.builder().numRegionServers(2).build());
    assertEquals(2, cluster.getNumLiveRegionServers());
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  @Test
  void createsLoadsAndDeletesTables() throws Exception {
    TableName name = TableName.valueOf("letters");
    Table table = UTIL.createMultiRegionTable(name, F, 5);
    UTIL.waitTableAvailable(name);
    UTIL.waitUntilNoRegionsInTransition();
    assertEquals(5, UTIL.getAdmin().getRegions(name).size());
    UTIL.loadNumericRows(table, F, 0, 10);
    UTIL.flush(name);
    UTIL.compact(name, true);
    assertEquals(10, HBaseTestingUtil.countRows(table));
    assertEquals(0, HBaseTestingUtil.countRows(UTIL.truncateTable(name)));
    UTIL.deleteTable(name);
    assertFalse(UTIL.getAdmin().tableExists(name));
  }

  @Test
  void keepsRowsOverARestart() throws Exception {
    TableName name = TableName.valueOf("numbers");
    TableDescriptor descriptor = UTIL.createTableDescriptor(name, F);
    UTIL.loadNumericRows(UTIL.createTable(descriptor, null), F, 0, 10);
    Get seven = new Get(Bytes.toBytes("7"));
    assertTrue(UTIL.getAsyncConnection().getTable(name).exists(seven).get());
    UTIL.shutdownMiniHBaseCluster();
    UTIL.restartHBaseCluster(1);
    assertTrue(UTIL.getHBaseCluster().waitForActiveAndReadyMaster());
    assertTrue(UTIL.getAsyncConnection().getTable(name).exists(seven).get());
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
