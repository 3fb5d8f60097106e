import java.util.*;
import java.util.concurrent.*;
import org.apache.hadoop.hbase.*;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.client.metrics.ScanMetrics;
import org.apache.hadoop.hbase.filter.*;
import org.apache.hadoop.hbase.shaded.org.apache.zookeeper.*;

/** Edges of administration, scans and ZooKeeper, with a 2.6 client: Steps ZOOKEEPER. */
public final class Steps extends Transcript {
  private static final TableName T = TableName.valueOf(PREFIX + "edges");
  private static final String TRACKER = "hbase.store.file-tracker.impl";
  private static final String MIGRATION = "hbase.store.file-tracker.migration.";
  private static final byte[] F = b("f");
  private static final byte[] G = b("g");

  public static void main(String[] args) throws Exception {
    try (Connection connection = ConnectionFactory.createConnection(configuration(args[0]))) {
      Admin admin = connection.getAdmin();
      Table table = connection.getTable(T);
      admin.createTable(descriptor().setRegionSplitPolicyClassName("org.apache.hadoop.hbase.regionserver.DisabledRegionSplitPolicy").build());
      ask("sizes, empty", () -> sizes(admin));
      for (int row = 0; row < 6; row++) {
        Put put = new Put(b("r" + row));
        for (String column : "a b c".split(" ")) put.addColumn(F, b(column), 1, b("v" + row)).addColumn(G, b(column), 1, new byte[100]);
        table.put(put);
      }
      ask("sizes, in memory", () -> sizes(admin));
      partials(table, "memstore");
      counts(table);
      storeLimits(table);
      admin.flush(T);
      ask("sizes, flushed", () -> sizes(admin));
      partials(table, "file");
      run("split at a row", () -> admin.splitRegionAsync(admin.getRegions(T).get(0).getRegionName(), b("r3")).get());
      run("split in the middle", () -> admin.splitRegionAsync(admin.getRegions(T).get(0).getRegionName()).get());
      run("split the table", () -> admin.split(T, b("r2")));
      ask("regions", () -> admin.getRegions(T).size());
      withoutFamilies(admin);
      trackers(admin);
      admin.deleteTable(T);
    }
    zookeeper(args[0]);
    System.exit(0);
  }

  private static TableDescriptorBuilder descriptor() {
    return TableDescriptorBuilder.newBuilder(T).setColumnFamily(ColumnFamilyDescriptorBuilder.of(F)).setColumnFamily(ColumnFamilyDescriptorBuilder.of(G));
  }

  private static String sizes(Admin admin) throws Exception {
    RegionMetrics region = admin.getRegionMetrics(admin.getRegionServers().iterator().next(), T).get(0);
    return "memstore " + region.getMemStoreSize() + ", files " + region.getStoreFileSize() + ", uncompressed "
        + region.getUncompressedStoreFileSize() + ", region " + region.getRegionSizeMB();
  }

  /** Prints the cells of each result, with + where the row may go on. */
  private static void partials(Table table, String where) {
    for (int size : new int[] { 1, 64, 72, 73, 80, 81, 88, 89, 96, 97, 104, 105, 150, 200, 300, 400, 500, 700, 1000, 2000 }) {
      ask("partials of " + size + " bytes, " + where, () -> {
        StringBuilder text = new StringBuilder();
        try (ResultScanner scanner = table.getScanner(new Scan().withStopRow(b("r3")).setAllowPartialResults(true).setMaxResultSize(size))) {
          for (Result result : scanner) text.append(result.size()).append(result.mayHaveMoreCellsInRow() ? "+ " : " ");
        }
        return text;
      });
    }
  }

  private static void counts(Table table) {
    Map<String, Filter> filters = new LinkedHashMap<>();
    BinaryComparator r2 = new BinaryComparator(b("r2"));
    filters.put("none", null);
    filters.put("Prefix", new PrefixFilter(b("r2")));
    filters.put("Prefix before all", new PrefixFilter(b("a")));
    filters.put("Page", new PageFilter(2));
    filters.put("Page 0", new PageFilter(0));
    filters.put("InclusiveStop", new InclusiveStopFilter(b("r2")));
    filters.put("Row", new RowFilter(CompareOperator.LESS, r2));
    filters.put("WhileMatch row", new WhileMatchFilter(new RowFilter(CompareOperator.LESS, r2)));
    filters.put("WhileMatch value", new WhileMatchFilter(new ValueFilter(CompareOperator.NOT_EQUAL, new BinaryComparator(b("v2")))));
    filters.put("ColumnCountGet", new ColumnCountGetFilter(2));
    filters.put("MultiRowRange", new MultiRowRangeFilter(new byte[][] { b("r1"), b("r3") }));
    filters.put("SingleColumnValue", new SingleColumnValueFilter(F, b("a"), CompareOperator.EQUAL, b("v2")));
    filters.put("List", new FilterList(new PrefixFilter(b("r2")), new KeyOnlyFilter()));
    filters.forEach((name, filter) -> {
      for (int caching : new int[] { 1, 100 }) {
        ask("counts, " + name + ", caching " + caching, () -> {
          try (ResultScanner scanner = table.getScanner(new Scan().setFilter(filter).setCaching(caching).setScanMetricsEnabled(true))) {
            int rows = scanner.next(100).length;
            ScanMetrics metrics = scanner.getScanMetrics();
            return rows + " rows, " + metrics.countOfRowsScanned + " scanned, " + metrics.countOfRowsFiltered + " filtered";
          }
        });
      }
    });
  }

  private static void storeLimits(Table table) {
    for (int limit : new int[] { 0, 1 }) {
      for (int offset : new int[] { 0, 1, 3 }) {
        Get get = new Get(b("r1")).addFamily(F).setMaxResultsPerColumnFamily(limit).setRowOffsetPerColumnFamily(offset);
        ask("store limit " + limit + ", offset " + offset,
            () -> show(table.get(get)) + " " + table.exists(get) + " " + scan(table, new Scan(get).withStopRow(b("r3"))));
      }
    }
  }

  private static void withoutFamilies(Admin admin) {
    for (String checks : "true false".split(" ")) {
      String key = "hbase.table.sanity.checks";
      run("create without families, checks " + checks,
          () -> admin.createTable(TableDescriptorBuilder.newBuilder(TableName.valueOf(PREFIX + "bare")).setValue(key, checks).build()));
      run("modify to no families, checks " + checks, () -> admin.modifyTable(TableDescriptorBuilder.newBuilder(T).setValue(key, checks).build()));
    }
    run("delete a family", () -> admin.deleteColumnFamily(T, G));
    run("delete the last family", () -> admin.deleteColumnFamily(T, F));
  }

  private static void tracker(Admin admin, String name, Command command) {
    run("tracker, " + name, command);
    ask("  now", () -> {
      TableDescriptor now = admin.getDescriptor(T);
      return now.getValue(TRACKER) + " " + now.getValue(MIGRATION + "dst.impl") + " " + now.getColumnFamily(F).getConfiguration();
    });
  }

  private static TableDescriptor withTracker(Admin admin, String tracker, String source, String destination) throws Exception {
    return TableDescriptorBuilder.newBuilder(admin.getDescriptor(T)).setValue(TRACKER, tracker)
        .setValue(MIGRATION + "src.impl", source).setValue(MIGRATION + "dst.impl", destination).build();
  }

  private static void trackers(Admin admin) throws Exception {
    tracker(admin, "removed", () -> admin.modifyTable(withTracker(admin, null, null, null)));
    tracker(admin, "call with the present one", () -> admin.modifyTableStoreFileTracker(T, "DEFAULT"));
    tracker(admin, "family call with the present one", () -> admin.modifyColumnFamilyStoreFileTracker(T, F, "DEFAULT"));
    tracker(admin, "set directly", () -> admin.modifyTable(withTracker(admin, "FILE", null, null)));
    tracker(admin, "call with MIGRATION", () -> admin.modifyTableStoreFileTracker(T, "MIGRATION"));
    refused("tracker, call with an unknown one", () -> admin.modifyTableStoreFileTracker(T, "nonsense"));
    tracker(admin, "call for no table", () -> admin.modifyTableStoreFileTracker(TableName.valueOf(PREFIX + "none"), "FILE"));
    tracker(admin, "call for no family", () -> admin.modifyColumnFamilyStoreFileTracker(T, b("z"), "FILE"));
    tracker(admin, "call", () -> admin.modifyTableStoreFileTracker(T, "file"));
    tracker(admin, "FILE removed", () -> admin.modifyTable(withTracker(admin, null, null, null)));
    tracker(admin, "wrong source", () -> admin.modifyTable(withTracker(admin, "MIGRATION", "DEFAULT", "FILE")));
    tracker(admin, "source as destination", () -> admin.modifyTable(withTracker(admin, "MIGRATION", "FILE", "FILE")));
    tracker(admin, "migration", () -> admin.modifyTable(withTracker(admin, "MIGRATION", "FILE", "DEFAULT")));
    tracker(admin, "new family in a migration", () -> admin.addColumnFamily(T, ColumnFamilyDescriptorBuilder.of("h")));
    tracker(admin, "back to the source", () -> admin.modifyTable(withTracker(admin, "FILE", null, null)));
    tracker(admin, "call that ends the migration", () -> admin.modifyTableStoreFileTracker(T, "DEFAULT"));
    tracker(admin, "family set directly",
        () -> admin.modifyColumnFamily(T, ColumnFamilyDescriptorBuilder.newBuilder(F).setConfiguration(TRACKER, "FILE").build()));
    tracker(admin, "family call", () -> admin.modifyColumnFamilyStoreFileTracker(T, F, "FILE"));
    run("tracker, create in a migration", () -> admin.createTable(
        TableDescriptorBuilder.copy(TableName.valueOf(PREFIX + "migrating"), descriptor().setValue(TRACKER, "MIGRATION")
            .setValue(MIGRATION + "src.impl", "DEFAULT").setValue(MIGRATION + "dst.impl", "FILE").build())));
    admin.disableTable(T);
    tracker(admin, "call when disabled", () -> admin.modifyTableStoreFileTracker(T, "FILE"));
    tracker(admin, "family call when disabled", () -> admin.modifyColumnFamilyStoreFileTracker(T, F, "DEFAULT"));
  }

  private static void zookeeper(String address) throws Exception {
    ZooKeeper zk = new ZooKeeper(address, 30_000, event -> {});
    Watcher watcher = event -> {};
    run("addWatch", () -> zk.addWatch("/hbase/master", watcher, AddWatchMode.PERSISTENT));
    run("addWatch on no node", () -> zk.addWatch("/" + PREFIX, watcher, AddWatchMode.PERSISTENT_RECURSIVE));
    run("removeWatches", () -> zk.removeWatches("/hbase/master", watcher, Watcher.WatcherType.Any, false));
    run("removeAllWatches", () -> zk.removeAllWatches("/" + PREFIX, Watcher.WatcherType.Any, false));
    ask("getACL", () -> zk.getACL("/hbase/master", null).toString().trim().replace("\n", ""));
    ask("getACL of no node", () -> zk.getACL("/" + PREFIX, null));
    ask("getEphemerals", () -> zk.getEphemerals());
    ask("getAllChildrenNumber", () -> zk.getAllChildrenNumber("/hbase/rs"));
    ask("multi of reads", () -> {
      List<String> kinds = new ArrayList<>();
      for (OpResult result : zk.multi(Arrays.asList(Op.getData("/hbase/master"), Op.getData("/" + PREFIX), Op.getChildren("/hbase/rs")))) {
        kinds.add(result instanceof OpResult.ErrorResult ? "" + ((OpResult.ErrorResult) result).getErr() : result.getClass().getSimpleName());
      }
      return kinds;
    });
    zk.close();
    sasl(address);
  }

  /** A JAAS section makes the client ask for SASL, which this ZooKeeper does not offer. */
  private static void sasl(String address) throws Exception {
    javax.security.auth.login.Configuration.setConfiguration(new javax.security.auth.login.Configuration() {
      @Override
      public javax.security.auth.login.AppConfigurationEntry[] getAppConfigurationEntry(String name) {
        return new javax.security.auth.login.AppConfigurationEntry[] { new javax.security.auth.login.AppConfigurationEntry(
            "org.apache.hadoop.hbase.shaded.org.apache.zookeeper.server.auth.DigestLoginModule",
            javax.security.auth.login.AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of("username", "test", "password", "test")) };
      }
    });
    BlockingQueue<Object> states = new LinkedBlockingQueue<>();
    ZooKeeper zk = new ZooKeeper(address, 30_000, event -> states.add(event.getState()));
    ask("states with a JAAS section", () -> states.poll(20, TimeUnit.SECONDS) + " " + states.poll(20, TimeUnit.SECONDS));
    ask("a read then", () -> zk.exists("/hbase", false) != null);
    zk.close();
  }
}
