package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.FutureTask;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Which stops keep the rows, and what clients see meanwhile. */
@Timeout(600)
class OutageTest {
  final HBaseTestingUtility util = new HBaseTestingUtility();

  /** HBase's web UIs unpack into java.io.tmpdir, which an earlier cluster may have removed. */
  @BeforeEach
  void turnOffWebUis() {
    util.getConfiguration().setInt("hbase.master.info.port", -1);
    util.getConfiguration().setInt("hbase.regionserver.info.port", -1);
  }

  @AfterEach
  void stop() throws Exception {
    util.shutdownMiniCluster();
  }

  @Test
  void aWriteWaitsForTheNextRegionServer() throws Exception {
    MiniHBaseCluster cluster = util.startMiniCluster(2);
    Connection connection = util.getConnection();
    Rows.add(connection, "a");
    cluster.abortRegionServer(0);
    cluster.waitOnRegionServer(0);
    assertEquals(1, cluster.getNumLiveRegionServers());
    Rows.add(connection, "b");

    ServerName last = cluster.getServerHoldingMeta();
    cluster.stopRegionServer(last);
    cluster.waitForRegionServerToStop(last, 60_000);
    assertEquals(0, cluster.getNumLiveRegionServers());
    FutureTask<String> write =
        new FutureTask<>(() -> {
          Rows.add(connection, "c");
          return Rows.keys(connection);
        });
    new Thread(write).start();
    Rows.assertOutage(util.getConfiguration());
    assertFalse(write.isDone());
    cluster.startRegionServer(last.getHostname(), last.getPort());
    assertEquals("a b c", write.get());
    assertNotEquals(last, cluster.getServerHoldingMeta());
  }

  @Test
  void rowsAndFilesOutliveHBase() throws Exception {
    util.startMiniCluster();
    util.getTestFileSystem().create(new Path("file")).close();
    try (Connection own = ConnectionFactory.createConnection(util.getConfiguration())) {
      Rows.add(own, "a");
      util.shutdownMiniHBaseCluster();
      Rows.assertOutage(util.getConfiguration());
      util.restartHBaseCluster(1);
      assertEquals("a", Rows.keys(own));
    }
    assertTrue(util.getTestFileSystem().exists(new Path("file")));
    util.shutdownMiniCluster();
    util.startMiniCluster();
    assertNull(Rows.keys(util.getConnection()));
    assertFalse(util.getTestFileSystem().exists(new Path("file")));
  }

  @Test
  void aClusterWithoutDfsStaysOnTheLocalFileSystem() throws Exception {
    util.startMiniZKCluster();
    util.startMiniHBaseCluster();
    assertEquals("file", util.getTestFileSystem().getUri().getScheme());
    String root = util.getConfiguration().get("hbase.rootdir");
    assertTrue(root.contains(util.getDataTestDir().toString()), root);
    Rows.add(util.getConnection(), "a");
    util.shutdownMiniHBaseCluster();
    util.startMiniHBaseCluster();
    assertEquals("a", Rows.keys(util.getConnection()));
  }
}
