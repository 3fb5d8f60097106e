package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.CellarExtension;
import io.cellardb.tests.contract.Rows;
import java.io.IOException;
import java.time.Duration;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Moves of the server's clock, as an application with a connection of its own sees them. */
class ClockTest {
  @RegisterExtension static CellarExtension cellar = new CellarExtension();
  static Connection own;

  @BeforeAll
  static void createTableWithTtlOfAnHour() throws IOException {
    own = ConnectionFactory.createConnection(cellar.configuration());
    own.getAdmin()
        .createTable(
            TableDescriptorBuilder.newBuilder(Rows.TABLE)
                .setColumnFamily(
                    ColumnFamilyDescriptorBuilder.newBuilder(Rows.F).setTimeToLive(3600).build())
                .build());
    Rows.add(own, "old");
  }

  @AfterAll
  static void close() throws IOException {
    own.close();
  }

  /** Writes the row "new", and returns by how many days its timestamp is ahead. */
  static long daysAhead() throws IOException {
    Rows.add(own, "new");
    long ts =
        own.getTable(Rows.TABLE).get(new Get("new".getBytes("UTF-8"))).rawCells()[0].getTimestamp();
    return Math.round((ts - System.currentTimeMillis()) / 86_400_000.0);
  }

  @RepeatedTest(3)
  void eachTestStartsAtTheRealTime() throws IOException {
    assertEquals(0, daysAhead());
    cellar.advanceClock(Duration.ofMinutes(30));
    assertEquals("new old", Rows.keys(own));
    cellar.advanceClock(Duration.ofDays(400));
    assertEquals("", Rows.keys(own));
    assertEquals(400, daysAhead());
    try (Connection later = ConnectionFactory.createConnection(cellar.configuration())) {
      assertEquals("new", Rows.keys(later));
    }
  }

  @Test
  void theClockDoesNotGoBack() {
    String message =
        assertThrows(IOException.class, () -> cellar.advanceClock(Duration.ofSeconds(-1)))
            .getMessage();
    assertTrue(message.contains("only forward"), message);
  }
}
