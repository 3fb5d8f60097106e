package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableSnapshotScanner;
import org.apache.hadoop.hbase.mapreduce.ImportTsv;
import org.apache.hadoop.hbase.snapshot.ExportSnapshot;
import org.apache.hadoop.hbase.tool.BulkLoadHFiles;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.util.ToolRunner;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** HBase's own tools, which share files with the cluster. It needs hbase-mapreduce. */
class JobsTest {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();

  @BeforeAll
  static void start() throws Exception {
    UTIL.startMiniCluster();
    assertNotEquals("file", UTIL.getTestFileSystem().getUri().getScheme());
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  static Configuration conf() {
    return new Configuration(UTIL.getConfiguration());
  }

  static String scanSnapshot(Path root) throws IOException {
    List<String> keys = new ArrayList<>();
    try (TableSnapshotScanner rows =
        new TableSnapshotScanner(conf(), root, new Path("/restored"), "s", new Scan())) {
      rows.forEach(row -> keys.add(Bytes.toString(row.getRow())));
    }
    return String.join(" ", keys);
  }

  @Test
  void aJobWritesHFilesAndABulkLoadMovesThem() throws Exception {
    TableName name = TableName.valueOf("loaded");
    Table table = UTIL.createTable(name, Rows.F, new byte[][] {{'m'}});
    FileSystem fs = UTIL.getTestFileSystem();
    try (OutputStream out = fs.create(new Path("/in/rows.tsv"))) {
      out.write(Bytes.toBytes("a\t1\nz\t2\n"));
    }
    String[] arguments = {
      "-Dimporttsv.columns=HBASE_ROW_KEY,f:q", "-Dimporttsv.bulk.output=/out", "loaded", "/in"
    };
    assertEquals(0, ToolRunner.run(conf(), new ImportTsv(), arguments));
    assertEquals(2, fs.listStatus(new Path("/out/f")).length);
    BulkLoadHFiles.create(conf()).bulkLoad(name, new Path("/out"));
    assertEquals(2, UTIL.countRows(table));
    assertEquals("2", Bytes.toString(table.get(new Get(new byte[] {'z'})).value()));
    assertEquals(0, fs.listStatus(new Path("/out/f")).length);
  }

  @Test
  void snapshotsAreReadAndExportedFromTheRootDirectory() throws Exception {
    Path root = UTIL.getDefaultRootDirPath();
    Rows.add(UTIL.getConnection(), "a");
    UTIL.getAdmin().snapshot("s", Rows.TABLE);
    Rows.add(UTIL.getConnection(), "b");
    assertEquals("a", scanSnapshot(root));

    Path copy = UTIL.getTestFileSystem().makeQualified(new Path("/copy"));
    String[] arguments = {"--snapshot", "s", "--copy-to", copy.toString()};
    assertEquals(0, ToolRunner.run(conf(), new ExportSnapshot(), arguments));
    assertTrue(UTIL.getTestFileSystem().exists(new Path(copy, ".hbase-snapshot/s/data.manifest")));

    UTIL.getAdmin().deleteSnapshot("s");
    assertThrows(IOException.class, () -> scanSnapshot(root));
    UTIL.getAdmin().snapshot("s", Rows.TABLE);
    assertEquals("a b", scanSnapshot(root));
  }
}
