package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.tests.contract.Rows;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.MiniHBaseCluster;
import org.apache.hadoop.hbase.StartMiniClusterOption;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.testing.TestingHBaseCluster;
import org.apache.hadoop.hbase.testing.TestingHBaseClusterOption;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Starts, stops and refusals of the classes that stand in for HBase's. */
class MiniClusterTest {
  static final TableName T = TableName.valueOf("t");
  final HBaseTestingUtility util = new HBaseTestingUtility();

  @AfterEach
  void stop() throws Exception {
    util.shutdownMiniCluster();
  }

  static boolean listens(int port) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      return true;
    } catch (ConnectException e) {
      return false;
    }
  }

  @Test
  void aNewRootDirectoryGivesAnEmptyStoreOnTheSamePort() throws Exception {
    int port = util.startMiniZKCluster().getClientPort();
    util.startMiniHBaseCluster(StartMiniClusterOption.builder().numRegionServers(4).build());
    util.createTable(T, "f");
    util.killMiniHBaseCluster();
    util.startMiniHBaseCluster();
    assertTrue(util.getAdmin().tableExists(T));
    util.shutdownMiniHBaseCluster();
    util.startMiniHBaseCluster(StartMiniClusterOption.builder().createRootDir(true).build());
    assertEquals(port, util.getZkCluster().getClientPort());
    assertEquals(0, util.getAdmin().listTableNames().length);
    util.shutdownMiniCluster();
    assertFalse(listens(port));
    assertNull(util.getZkCluster());
  }

  @Test
  void aPortInUseFailsWithTheServersOutputAndALaterStartWorks() throws Exception {
    int port;
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      port = taken.getLocalPort();
      util.getConfiguration().setInt("test.hbase.zookeeper.property.clientPort", port);
      String message = assertThrows(IOException.class, util::startMiniCluster).getMessage();
      assertTrue(message.contains("in use"), message);
    }
    util.startMiniCluster();
    assertEquals(port, util.getZkCluster().getClientPort());
  }

  @Test
  void theInsidesOfAServerAreRefused() throws Exception {
    Configuration conf = util.getConfiguration();
    conf.set("hbase.coprocessor.region.classes", "org.example.Observer");
    String message =
        assertThrows(UnsupportedOperationException.class, util::startMiniCluster).getMessage();
    assertTrue(message.contains("org.example.Observer"), message);
    conf.set(
        "hbase.coprocessor.region.classes",
        "org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint");
    MiniHBaseCluster cluster = util.startMiniCluster();
    message =
        assertThrows(UnsupportedOperationException.class, () -> cluster.abortMaster(0))
            .getMessage();
    assertTrue(message.contains("insides of a region server"), message);
    assertThrows(UnsupportedOperationException.class, () -> cluster.getRegions(T));
  }

  @Test
  void aZooKeeperServesOneClusterAfterAnother() throws Exception {
    util.startMiniCluster();
    util.createTable(T, "f");
    HBaseTestingUtility second = new HBaseTestingUtility();
    second.setZkCluster(util.getZkCluster());
    assertThrows(UnsupportedOperationException.class, second::startMiniCluster);
    second.shutdownMiniCluster();
    assertTrue(util.getAdmin().tableExists(T));
    util.shutdownMiniHBaseCluster();
    second.startMiniCluster();
    assertFalse(second.getAdmin().tableExists(T));
    second.shutdownMiniCluster();
  }

  @Test
  void aSharedConfigurationStaysPrivateWhileAClusterRuns() throws Exception {
    util.startMiniCluster();
    util.createTable(T, "f");
    Configuration conf = util.getConfiguration();
    String first = conf.get("fs.defaultFS");
    HBaseTestingUtility second = new HBaseTestingUtility(conf);
    assertEquals(first, conf.get("fs.defaultFS"));
    util.restartHBaseCluster(1);
    assertTrue(util.getAdmin().tableExists(T));
    second.startMiniDFSCluster(1);
    assertNotEquals(first, conf.get("fs.defaultFS"));
    second.shutdownMiniCluster();
    assertEquals(first, conf.get("fs.defaultFS"));
    second.startMiniDFSCluster(1);
    util.shutdownMiniCluster();
    assertEquals("cellarfs", FileSystem.get(conf).getScheme());
    second.shutdownMiniCluster();
    assertEquals("file", FileSystem.get(conf).getScheme());
  }

  @Test
  void testingHBaseCluster() throws Exception {
    TestingHBaseCluster cluster =
        TestingHBaseCluster.create(TestingHBaseClusterOption.builder().build());
    assertThrows(IllegalStateException.class, cluster::stop);
    cluster.start();
    try (Connection connection = ConnectionFactory.createConnection(cluster.getConf())) {
      assertEquals(connection.getAdmin().getMaster(), cluster.getActiveMasterAddress().get());
      assertEquals(1, cluster.getRegionServerAddresses().size());
      assertNotEquals("file", FileSystem.get(cluster.getConf()).getScheme());
      Rows.add(connection, "a");
      cluster.stopRegionServer(cluster.getRegionServerAddresses().get(0)).get();
      Rows.assertOutage(cluster.getConf());
      cluster.startRegionServer();
      cluster.stopHBaseCluster();
      assertTrue(cluster.isClusterRunning());
      assertFalse(cluster.getActiveMasterAddress().isPresent());
      cluster.startHBaseCluster();
      assertTrue(cluster.isHBaseClusterRunning());
      assertEquals("a", Rows.keys(connection));
    } finally {
      cluster.stop();
    }
    assertFalse(cluster.isClusterRunning());
  }
}
