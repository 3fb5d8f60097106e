package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.Cellar;
import io.cellardb.testing.CellarServer;
import io.cellardb.testing.HBaseControl;
import io.cellardb.tests.contract.Rows;
import java.io.File;
import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.zookeeper.ZKConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
  void anOutageKeepsRowsAndFixturesAndAResetEndsIt() throws Exception {
    HBaseControl hbase;
    try (Cellar cellar = Cellar.start("--znode-parent", "/other")) {
      hbase = cellar.hbase();
      Rows.add(cellar.connection(), "a");
      cellar.keepFixture("one");
      hbase.stop();
      hbase.stop();
      Rows.assertOutage(cellar.configuration());
      assertThrows(IOException.class, () -> cellar.keepFixture("two"));
      hbase.start();
      hbase.start();
      Rows.add(cellar.connection(), "b");
      assertEquals("a b", Rows.keys(cellar.connection()));
      Thread.currentThread().interrupt();
      assertThrows(IOException.class, hbase::stop);
      assertTrue(Thread.interrupted());
      hbase.start();
      hbase.kill();
      Rows.assertOutage(cellar.configuration());
      cellar.reset("one");
      assertEquals("a", Rows.keys(cellar.connection()));
    }
    assertThrows(IOException.class, hbase::start);
  }

  @Test
  void eachServerHasItsOwnFileSystem(@TempDir File real) throws Exception {
    Path path = new Path(real.getPath());
    File folder;
    try (Cellar one = Cellar.start();
        Cellar two = Cellar.start()) {
      assertFalse(FileSystem.get(one.configuration()).delete(path, true));
      assertTrue(FileSystem.get(one.configuration()).mkdirs(path));
      assertFalse(FileSystem.get(two.configuration()).exists(path));
      folder = new File(one.configuration().get("hadoop.tmp.dir")).getParentFile();
    }
    assertTrue(real.exists());
    assertFalse(folder.exists());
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
    assertFalse(message.contains("Node 26"), message);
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
