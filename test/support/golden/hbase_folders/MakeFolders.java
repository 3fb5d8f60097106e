// Writes the folders beside this file with a running Apache HBase 2.6.3 whose root directory is on
// the local disk. Class path: hbase-shaded-testing-util and hbase-shaded-mapreduce.
//
//     java -cp JARS MakeFolders.java ZOOKEEPER_PORT HBASE_ROOT OUT
import java.io.File;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.hbase.*;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.io.encoding.DataBlockEncoding;
import org.apache.hadoop.hbase.snapshot.ExportSnapshot;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.util.ToolRunner;

public class MakeFolders {
  static final byte[] F = Bytes.toBytes("f"), Q = Bytes.toBytes("q");
  static final long CENTURY_MS = 100L * 365 * 86_400_000;
  static Configuration conf = HBaseConfiguration.create();
  static Admin admin;
  static String root, out;

  static Table create(String name, ColumnFamilyDescriptorBuilder... families) throws Exception {
    TableDescriptorBuilder table = TableDescriptorBuilder.newBuilder(TableName.valueOf(name));
    for (var family : families) table.setColumnFamily(family.build());
    admin.createTable(table.setCompactionEnabled(false).build());
    return admin.getConnection().getTable(TableName.valueOf(name));
  }

  static ColumnFamilyDescriptorBuilder family(String name) {
    return ColumnFamilyDescriptorBuilder.newBuilder(Bytes.toBytes(name));
  }

  static Put put(String row, long ts, String value) {
    return new Put(Bytes.toBytes(row)).addColumn(F, Q, ts, Bytes.toBytes(value));
  }

  static void copy(String from, String to) throws Exception {
    FileSystem fs = FileSystem.getLocal(conf).getRawFileSystem();
    FileUtil.copy(fs, new Path(root + "/" + from), fs, new Path(out + "/" + to), false, conf);
  }

  /** 400 rows with 150 different TTLs, more than the tag dictionary holds, in each encoding. */
  static void tags() throws Exception {
    String[] names = {"PREFIX", "DIFF", "FAST_DIFF", "ROW_INDEX_V1"};
    var families = new ColumnFamilyDescriptorBuilder[names.length];
    for (int i = 0; i < names.length; i++) {
      families[i] = family(names[i]).setDataBlockEncoding(DataBlockEncoding.valueOf(names[i]))
        .setCompressTags(true).setBlocksize(16384);
    }
    Table table = create("check_tags", families);
    var puts = new java.util.ArrayList<Put>();
    for (int i = 0; i < 400; i++) {
      Put put = new Put(Bytes.toBytes(String.format("r%03d", i)));
      for (String name : names) put.addColumn(Bytes.toBytes(name), Q, Bytes.toBytes("v" + i));
      if (i % 10 != 9) put.setTTL(CENTURY_MS + (i % 3 == 0 ? i % 7 : i * i % 311));
      puts.add(put);
    }
    table.put(puts);
    admin.flush(table.getName());
    copy("data/default/check_tags", "tags");
  }

  /** Five files that each overwrite one key at one timestamp. */
  static void order() throws Exception {
    Table table = create("check_order", family("f"));
    for (int i = 1; i <= 5; i++) {
      table.put(put("a", 7, "write" + i));
      admin.flush(table.getName());
    }
    copy("data/default/check_order", "order");
  }

  static void mob() throws Exception {
    Table table = create("check_mob", family("f").setMobEnabled(true).setMobThreshold(10));
    table.put(put("big", 1, "a value above the threshold"));
    admin.flush(table.getName());
    copy("data/default/check_mob", "mob");
  }

  /**
   * Rows r0 to r9, split at r5. Afterwards r1 is deleted, r7 overwritten at its timestamp, and a
   * snapshot is exported and cloned.
   */
  static void split() throws Exception {
    Table table = create("check_split", family("f").setMaxVersions(3));
    TableName name = table.getName();
    for (int i = 0; i < 10; i++) table.put(put("r" + i, 1, "old" + i));
    admin.flush(name);
    table.put(put("r8", 2, "new8"));
    admin.flush(name);
    admin.splitRegionAsync(admin.getRegions(name).get(0).getRegionName(), Bytes.toBytes("r5")).get();
    table.delete(new Delete(Bytes.toBytes("r1")));
    table.put(put("r7", 1, "new7"));
    admin.flush(name);
    admin.snapshot("check_snapshot", name);
    admin.cloneSnapshot("check_snapshot", TableName.valueOf("check_clone"));
    copy("data/default/check_split", "root/data/default/check_split");
    copy("data/default/check_clone", "root/data/default/check_clone");
    if (new File(root + "/archive/data/default/check_split").exists()) {
      copy("archive/data/default/check_split", "root/archive/data/default/check_split");
    }
    // The local file system has no checksums to compare.
    String[] args = {
      "-snapshot", "check_snapshot", "-copy-to", "file://" + out + "/snapshot", "-no-checksum-verify"
    };
    if (ToolRunner.run(conf, new ExportSnapshot(), args) != 0) throw new Exception("export failed");
  }

  public static void main(String[] args) throws Exception {
    root = args[1];
    out = args[2];
    conf.set("hbase.zookeeper.property.clientPort", args[0]);
    conf.set("hbase.rootdir", "file://" + root);
    try (Connection connection = ConnectionFactory.createConnection(conf)) {
      admin = connection.getAdmin();
      try {
        tags();
        order();
        mob();
        split();
      } finally {
        admin.deleteSnapshots(java.util.regex.Pattern.compile("check_snapshot"));
        for (String name : List.of("tags", "order", "mob", "split", "clone")) {
          TableName table = TableName.valueOf("check_" + name);
          if (!admin.tableExists(table)) continue;
          admin.disableTable(table);
          admin.deleteTable(table);
        }
      }
    }
  }
}
