package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.RowTooBigException;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.VersionInfo;
import org.apache.hadoop.hbase.zookeeper.MiniZooKeeperCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Server settings in the utility's configuration, with a ZooKeeper that the test has started. */
class SettingsTest {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static final MiniZooKeeperCluster ZOOKEEPER = new MiniZooKeeperCluster();
  static final int PORT = HBaseTestingUtility.randomFreePort();
  static final byte[] F = Rows.F;

  @BeforeAll
  static void start(@TempDir File folder) throws Exception {
    ZOOKEEPER.addClientPort(PORT);
    assertEquals(PORT, ZOOKEEPER.startup(folder));
    UTIL.setZkCluster(ZOOKEEPER);
    Configuration conf = UTIL.getConfiguration();
    conf.set("hbase.zookeeper.quorum", "localhost:" + PORT);
    conf.set("zookeeper.znode.parent", "/apps/hbase-unsecure");
    conf.setBoolean("hbase.table.sanity.checks", false);
    conf.setInt("hbase.server.keyvalue.maxsize", 50_000);
    conf.setInt("hbase.table.max.rowsize", 100_000);
    conf.setInt("hbase.ipc.max.request.size", 200_000);
    UTIL.startMiniCluster();
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
    assertEquals(PORT, ZOOKEEPER.getClientPort());
    ZOOKEEPER.shutdown();
    assertEquals(-1, ZOOKEEPER.getClientPort());
  }

  static Put put(int columns, int bytes) {
    Put put = new Put(F);
    for (int i = 0; i < columns; i++) {
      put.addColumn(F, Bytes.toBytes(i), new byte[bytes]);
    }
    return put;
  }

  @Test
  void anApplicationFindsHBaseByQuorumAndParent() throws Exception {
    assertEquals("localhost:" + PORT, UTIL.getConfiguration().get("hbase.zookeeper.quorum"));
    assertEquals(PORT, UTIL.getZkCluster().getAddress().getPort());
    Configuration own = HBaseConfiguration.create();
    own.set("hbase.zookeeper.quorum", UTIL.getZooKeeperWatcher().getQuorum());
    own.set("zookeeper.znode.parent", "/apps/hbase-unsecure");
    if (VersionInfo.getVersion().startsWith("3.")) {
      own.set("hbase.client.registry.impl", "org.apache.hadoop.hbase.client.ZKConnectionRegistry");
    }
    try (Connection connection = ConnectionFactory.createConnection(own)) {
      Rows.add(connection, "a");
    }
    assertEquals("a", Rows.keys(UTIL.getConnection()));
  }

  @Test
  void aSecondZooKeeperDoesNotGetThePort(@TempDir File folder) throws Exception {
    MiniZooKeeperCluster second = new MiniZooKeeperCluster();
    second.addClientPort(PORT);
    assertEquals(-1, second.startup(folder));
  }

  @Test
  void limitsHoldAndStayOutOfTheDescriptor() throws Exception {
    Table table = UTIL.createTable(TableName.valueOf("limited"), F);
    assertNull(table.getDescriptor().getValue("hbase.server.keyvalue.maxsize"));
    assertThrows(DoNotRetryIOException.class, () -> table.put(put(1, 60_000)));
    table.put(put(4, 40_000));
    assertThrows(RowTooBigException.class, () -> table.get(new Get(F)));
    String refusal = assertThrows(IOException.class, () -> table.put(put(6, 40_000))).toString();
    assertTrue(refusal.contains("RequestTooBigException"), refusal);
  }

  @Test
  void aTablesOwnSettingWins() throws Exception {
    TableDescriptorBuilder own =
        TableDescriptorBuilder.newBuilder(TableName.valueOf("own"))
            .setValue("hbase.server.keyvalue.maxsize", "70000");
    Table table = UTIL.createTable(own.build(), new byte[][] {F}, UTIL.getConfiguration());
    table.put(put(1, 60_000));
    assertEquals(60_000, table.get(new Get(F)).value().length);
  }

  @Test
  void sanityChecksAreOff() throws Exception {
    TableName name = TableName.valueOf("small");
    Table table = UTIL.createTable(name, new byte[][] {F}, 1, 100);
    UTIL.getAdmin()
        .modifyTable(
            TableDescriptorBuilder.newBuilder(table.getDescriptor())
                .setMemStoreFlushSize(4096)
                .build());
    UTIL.getAdmin()
        .modifyColumnFamily(
            name, ColumnFamilyDescriptorBuilder.newBuilder(F).setBlocksize(50).build());
    assertEquals(4096, table.getDescriptor().getMemStoreFlushSize());
    assertEquals(50, table.getDescriptor().getColumnFamily(F).getBlocksize());
  }
}
