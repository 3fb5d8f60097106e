package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.Cellar;
import io.cellardb.tests.contract.Rows;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.EnvironmentEdgeManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Whatever the kit cannot do is refused, or reaches the test's log. */
class WarningsTest {
  static final String OBSERVER = "org.example.Observer";
  final HBaseTestingUtility util = new HBaseTestingUtility();
  final ByteArrayOutputStream log = new ByteArrayOutputStream();
  final PrintStream original = System.err;

  @BeforeEach
  void capture() {
    System.setErr(new PrintStream(log, true));
  }

  @AfterEach
  void stop() throws Exception {
    System.setErr(original);
    util.shutdownMiniCluster();
  }

  static TableDescriptor tableWith(String coprocessor) throws IOException {
    return TableDescriptorBuilder.newBuilder(Rows.TABLE)
        .setColumnFamily(ColumnFamilyDescriptorBuilder.of(Rows.F))
        .setCoprocessor(coprocessor)
        .build();
  }

  @Test
  void aTablesObserverIsRefused() throws Exception {
    try (Cellar cellar = Cellar.start()) {
      Admin admin = cellar.connection().getAdmin();
      String message =
          assertThrows(DoNotRetryIOException.class, () -> admin.createTable(tableWith(OBSERVER)))
              .getMessage();
      assertTrue(message.contains(OBSERVER), message);
      admin.createTable(tableWith("org.apache.hadoop.hbase.coprocessor.AggregateImplementation"));
      assertThrows(DoNotRetryIOException.class, () -> admin.modifyTable(tableWith(OBSERVER)));
    }
  }

  @Test
  void anAcceptedObserverIsLogged() throws Exception {
    util.getConfiguration().setBoolean("cellar.accept.coprocessors", true);
    util.getConfiguration().set("hbase.coprocessor.master.classes", "org.example.Other");
    util.startMiniCluster();
    assertTrue(log.toString().contains("org.example.Other"), log::toString);
    util.getAdmin().createTable(tableWith(OBSERVER));
    util.waitFor(60_000, () -> log.toString().contains(OBSERVER));
  }

  @Test
  void anInjectedClockGetsAWarningThatNamesTheKitsCall() throws Exception {
    util.startMiniCluster();
    EnvironmentEdgeManager.injectEdge(() -> System.currentTimeMillis() + 1);
    EnvironmentEdgeManager.reset();
    util.waitFor(60_000, () -> log.toString().matches("(?s).*injectEdge.*advanceClock.*"));
  }

  @Test
  void anOptionWithoutEffectIsLogged() throws Exception {
    try (Cellar cellar = Cellar.start("--durability", "FSYNC_WAL")) {
      util.waitFor(60_000, () -> log.toString().contains("--durability has no effect"));
    }
  }

  @Test
  void oneWarningNamesTheSettingsWithoutEffect() throws Exception {
    util.startMiniCluster();
    assertFalse(log.toString().contains("WARN Cellar"), log::toString);
    util.shutdownMiniCluster();
    Configuration conf = util.getConfiguration();
    conf.setBoolean("hbase.quota.enabled", true);
    conf.setBoolean("hbase.security.authorization", false);
    conf.setInt("hbase.regionserver.handler.count", 3);
    conf.set("hbase.regionserver.region.split.policy", "org.example.Policy");
    util.startMiniCluster();
    String named =
        ": hbase.quota.enabled, hbase.regionserver.region.split.policy" + System.lineSeparator();
    assertTrue(log.toString().contains(named), log::toString);
    assertEquals(2, log.toString().split("WARN Cellar").length);
    conf.setInt("hbase.table.max.rowsize", 1000);
    util.restartHBaseCluster(1);
    assertTrue(log.toString().contains("hbase.table.max.rowsize=1000"), log::toString);
  }
}
