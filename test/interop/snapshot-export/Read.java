import java.io.PrintWriter;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CellUtil;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.TableSnapshotScanner;
import org.apache.hadoop.hbase.snapshot.SnapshotDescriptionUtils;
import org.apache.hadoop.hbase.snapshot.SnapshotReferenceUtil;
import org.apache.hadoop.hbase.util.Bytes;

/** Read ROOT SNAPSHOT SCRATCH: verifies the snapshot, and writes its cells to SCRATCH/cells. */
public final class Read {
  public static void main(String[] args) throws Exception {
    Path root = new Path("file://" + args[0]);
    Configuration conf = HBaseConfiguration.create();
    conf.set("hbase.rootdir", root.toString());
    // ExportSnapshot makes this check of its source and of its target.
    FileSystem fs = root.getFileSystem(conf);
    Path folder = SnapshotDescriptionUtils.getCompletedSnapshotDir(args[1], root);
    SnapshotReferenceUtil.verifySnapshot(
        conf, fs, folder, SnapshotDescriptionUtils.readSnapshotInfo(fs, folder));
    Path restore = new Path("file://" + args[2], "restore");
    Scan scan = new Scan().readAllVersions();
    try (TableSnapshotScanner scanner = new TableSnapshotScanner(conf, restore, args[1], scan);
        PrintWriter out = new PrintWriter(args[2] + "/cells", "UTF-8")) {
      for (Result result : scanner) {
        for (Cell cell : result.rawCells()) {
          out.printf(
              "%s %s:%s@%d=%s\n",
              Bytes.toString(CellUtil.cloneRow(cell)),
              Bytes.toString(CellUtil.cloneFamily(cell)),
              Bytes.toString(CellUtil.cloneQualifier(cell)),
              cell.getTimestamp(),
              Bytes.toString(CellUtil.cloneValue(cell)));
        }
      }
    }
    System.exit(0);
  }
}
