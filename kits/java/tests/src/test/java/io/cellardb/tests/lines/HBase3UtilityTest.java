package io.cellardb.tests.lines;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Set;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.TableNotFoundException;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.CheckAndMutate;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Delete;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.filter.FuzzyRowFilter;
import org.apache.hadoop.hbase.rsgroup.RSGroupInfo;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.Pair;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** HBase 3's public utility, and what is new in its client. These also pass on HBase 3 itself. */
class HBase3UtilityTest {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static final byte[] F = {'f'};

  @BeforeAll
  static void start() throws Exception {
    // HBase's web UIs need JAXB, which its shaded jar lacks.
    UTIL.getConfiguration().setInt("hbase.master.info.port", -1);
    UTIL.getConfiguration().setInt("hbase.regionserver.info.port", -1);
    UTIL.startMiniCluster();
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  /** Creates a table with the rows 0 to 9. */
  static Table numbers(String name) throws IOException {
    TableDescriptor descriptor = UTIL.createTableDescriptor(TableName.valueOf(name), F);
    Table table = UTIL.createTable(descriptor, null);
    UTIL.loadNumericRows(table, F, 0, 10);
    return table;
  }

  @Test
  void describesCreatesAndCountsTables() throws Exception {
    Table table = numbers("counted");
    assertEquals(10, HBaseTestingUtility.countRows(table));
    assertEquals(10, UTIL.countRows(table, F));
    Get seven = new Get(Bytes.toBytes("7"));
    assertTrue(UTIL.getAsyncConnection().getTable(table.getName()).exists(seven).get());
    TableDescriptor three = UTIL.createModifyableTableDescriptor("three").build();
    assertEquals(UTIL.createTableDescriptor(three.getTableName()), three);
    assertEquals(3, three.getColumnFamily(Bytes.toBytes("colfamily31")).getMaxVersions());
  }

  @Test
  void givesUrisForConnections() throws Exception {
    TableName name = numbers("reached").getName();
    for (String uri : List.of(UTIL.getRpcConnnectionURI(), UTIL.getZkConnectionURI())) {
      try (var connection = ConnectionFactory.createConnection(URI.create(uri))) {
        assertEquals(10, HBaseTestingUtility.countRows(connection.getTable(name)));
      }
    }
  }

  @Test
  void aFuzzyKeyWithoutAWildcardMatchesOnlyItself() throws Exception {
    Table table = numbers("fuzzy");
    var seven = new FuzzyRowFilter(List.of(new Pair<>(Bytes.toBytes("7"), new byte[] {0})));
    assertEquals(1, HBaseTestingUtility.countRows(table, new Scan().setFilter(seven)));
    byte[] other = Bytes.toBytes("3");
    var delete = CheckAndMutate.newBuilder(other).ifMatches(seven).build(new Delete(other));
    assertFalse(table.checkAndMutate(delete).isSuccess());
  }

  @Test
  void rollsWalsAndReopensRegions() throws Exception {
    Admin admin = UTIL.getAdmin();
    TableName name = numbers("reopened").getName();
    assertEquals(Set.copyOf(admin.getRegionServers()), admin.rollAllWALWriters().keySet());
    admin.reopenTableRegions(name);
    admin.reopenTableRegions(name, admin.getRegions(name));
    assertEquals(10, UTIL.countRows(name));
    TableName none = TableName.valueOf("none");
    assertThrows(TableNotFoundException.class, () -> admin.reopenTableRegions(none));
  }

  @Test
  void hasOnlyTheDefaultGroup() throws Exception {
    Admin admin = UTIL.getAdmin();
    TableName name = numbers("grouped").getName();
    ServerName server = admin.getRegionServers().iterator().next();
    List<String> groups = admin.listRSGroups().stream().map(RSGroupInfo::getName).toList();
    assertEquals(List.of("default"), groups);
    assertEquals(Set.of(server.getAddress()), admin.getRSGroup("default").getServers());
    assertEquals("default", admin.getRSGroup(name).getName());
    assertEquals("default", admin.getRSGroup(server.getAddress()).getName());
    assertTrue(admin.listTablesInRSGroup("default").contains(name));
    IOException refusal = assertThrows(IOException.class, () -> admin.addRSGroup("other"));
    assertTrue(refusal.getMessage().contains("RSGroup is disabled"));
  }
}
