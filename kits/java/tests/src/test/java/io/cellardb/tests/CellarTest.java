package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.Cellar;
import java.io.IOException;
import org.apache.hadoop.hbase.client.Connection;
import org.junit.jupiter.api.Test;

class CellarTest {
  @Test
  void fixturesSurviveAResetToNothing() throws Exception {
    try (Cellar cellar = Cellar.start()) {
      Rows.add(cellar.connection(), "a");
      cellar.keepFixture("one row & more");
      cellar.reset();
      assertNull(Rows.keys(cellar.connection()));
      cellar.connection().close();
      cellar.reset("one row & more");
      String message = assertThrows(IOException.class, () -> cellar.reset("other")).getMessage();
      assertTrue(message.contains("no fixture 'other'"), message);
      assertEquals("a", Rows.keys(cellar.connection()));
    }
  }

  @Test
  void closeStopsTheServer() throws Exception {
    Cellar cellar = Cellar.start("--rest-port", "0");
    assertTrue(cellar.server().address("rest").startsWith("http://127.0.0.1:"));
    assertThrows(IllegalArgumentException.class, () -> cellar.server().address("thrift2"));
    Connection connection = cellar.connection();
    cellar.close();
    cellar.close();
    assertTrue(connection.isClosed());
    assertFalse(MiniClusterTest.listens(cellar.server().zooKeeperPort()));
    assertThrows(IllegalStateException.class, cellar::connection);
  }

  @Test
  void aFailedStartShowsTheOutput() {
    String message =
        assertThrows(IOException.class, () -> Cellar.start("--no-such-flag")).getMessage();
    assertTrue(message.contains("unknown option '--no-such-flag'"), message);
  }
}
