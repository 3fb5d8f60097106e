package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.Cellar;
import io.cellardb.testing.CellarServer;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.zookeeper.ZKConfig;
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
  void aClosedServerDoesNotResetTheNextOneOnItsPort() throws Exception {
    Cellar closed = Cellar.start();
    closed.close();
    try (Cellar next = Cellar.start("--port", "" + closed.server().zooKeeperPort())) {
      Rows.add(next.connection(), "a");
      assertThrows(IOException.class, closed::reset);
      assertEquals("a", Rows.keys(next.connection()));
    }
  }

  @Test
  void aFailedStartShowsTheOutput() {
    String message =
        assertThrows(IOException.class, () -> Cellar.start("--no-such-flag")).getMessage();
    assertTrue(message.contains("unknown option '--no-such-flag'"), message);
    assertFalse(message.contains("Node 20"), message);
  }

  @Test
  void aSiteFileCannotPointACopyOfTheConfigurationElsewhere() throws Exception {
    Configuration site = HBaseConfiguration.create();
    site.set("hbase.client.zookeeper.quorum", "127.0.0.1:1");
    try (CellarServer server = CellarServer.start()) {
      // HBaseConfiguration.create(conf) merges in this way, over what it has read from the files.
      HBaseConfiguration.merge(site, server.configure(new Configuration(site)));
      assertEquals(server.address("zookeeper"), ZKConfig.getClientZKQuorumServersString(site));
    }
  }
}
