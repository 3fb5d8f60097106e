import java.util.*;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import org.apache.hadoop.hbase.*;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.filter.*;
import org.apache.hadoop.hbase.filter.CompareFilter.CompareOp;
import org.apache.hadoop.hbase.protobuf.ProtobufUtil;
import org.apache.hadoop.hbase.protobuf.generated.ClientProtos.MutationProto.MutationType;
import org.apache.hadoop.hbase.protobuf.generated.MultiRowMutationProtos.*;
import org.apache.hadoop.hbase.util.Pair;

/** Requests and filters as clients 1.4 to 2.2 serialize them: Steps ZOOKEEPER. */
public final class Steps extends Transcript {
  private static final TableName T = TableName.valueOf(PREFIX + "old");
  private static final byte[] F = b("f");
  private static final byte[] G = b("g");
  private static final byte[] Q = b("q");

  public static void main(String[] args) throws Exception {
    try (Connection connection = ConnectionFactory.createConnection(configuration(args[0]))) {
      Admin admin = connection.getAdmin();
      Table table = connection.getTable(T);
      tables(connection, admin);
      fill(table);
      gets(table);
      scans(table);
      filters(table);
      comparators(table);
      changes(table);
      conditions(table);
      batches(connection, table);
      endpoint(table);
      newer(args[0], table);
      cluster(admin);
      regions(admin, table);
      schema(connection, admin);
    }
    System.exit(0);
  }

  private static HTableDescriptor descriptor(TableName name) throws Exception {
    return new HTableDescriptor(name).addFamily(new HColumnDescriptor(F).setMaxVersions(3)).addFamily(new HColumnDescriptor(G))
        .addCoprocessor("org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint");
  }

  private static void tables(Connection connection, Admin admin) {
    run("create", () -> admin.createTable(descriptor(T), new byte[][] { b("b") }));
    run("create twice", () -> admin.createTable(descriptor(T)));
    ask("exists", () -> admin.tableExists(T));
    ask("exists not", () -> admin.tableExists(TableName.valueOf(PREFIX + "none")));
    ask("available", () -> admin.isTableAvailable(T));
    ask("enabled", () -> admin.isTableEnabled(T));
    ask("disabled", () -> admin.isTableDisabled(T));
    ask("names", () -> Arrays.asList(admin.listTableNames(Pattern.compile(T.toString()))));
    ask("descriptors", () -> admin.listTables(Pattern.compile(T.toString())).length);
    ask("describe", () -> admin.getTableDescriptor(T).getFamily(F).getMaxVersions());
    ask("regions", () -> admin.getTableRegions(T).size());
    ask("start keys", () -> Arrays.deepToString(connection.getRegionLocator(T).getStartKeys()));
    ask("no table", () -> connection.getTable(TableName.valueOf(PREFIX + "none")).get(new Get(Q)));
  }

  private static void fill(Table table) {
    run("put", () -> {
      for (String row : "a1 a2 b1 b2".split(" ")) {
        table.put(new Put(b(row)).addColumn(F, Q, 1, b("old")).addColumn(F, Q, 2, b(row)).addColumn(G, b("x"), 2, b("X")));
      }
      table.put(new Put(b("b2")).addColumn(F, b("r"), 3, b("R")));
    });
  }

  private static void gets(Table table) {
    Map<String, Question> gets = new LinkedHashMap<>();
    gets.put("row", () -> new Get(b("a1")));
    gets.put("absent", () -> new Get(b("zz")));
    gets.put("family", () -> new Get(b("a1")).addFamily(G));
    gets.put("column", () -> new Get(b("b2")).addColumn(F, b("r")));
    gets.put("no family", () -> new Get(b("a1")).addFamily(b("z")));
    gets.put("versions", () -> new Get(b("a1")).setMaxVersions(3));
    gets.put("timestamp", () -> new Get(b("a1")).setTimeStamp(1));
    gets.put("time range", () -> new Get(b("b2")).setTimeRange(2, 3));
    gets.put("family time range", () -> new Get(b("b2")).setColumnFamilyTimeRange(F, 0, 2));
    gets.put("store limit", () -> new Get(b("b2")).setMaxResultsPerColumnFamily(1));
    gets.put("store offset", () -> new Get(b("b2")).setRowOffsetPerColumnFamily(1));
    gets.put("timeline", () -> new Get(b("a1")).setConsistency(Consistency.TIMELINE));
    gets.put("uncommitted", () -> new Get(b("a1")).setIsolationLevel(IsolationLevel.READ_UNCOMMITTED));
    gets.put("closest row before", () -> new Get(b("a3")).addFamily(F).setClosestRowBefore(true));
    gets.forEach((name, get) -> ask("get " + name, () -> show(table.get((Get) get.ask()))));
    List<Get> some = Arrays.asList(new Get(b("a1")), new Get(b("zz")), new Get(b("b1")));
    ask("get many", () -> showAll(table.get(some)));
    ask("exists row", () -> table.exists(new Get(b("a1"))) + " " + table.exists(new Get(b("zz"))));
    ask("exists many", () -> Arrays.toString(table.existsAll(some)));
  }

  private static void scans(Table table) {
    Map<String, Question> scans = new LinkedHashMap<>();
    scans.put("all", () -> new Scan());
    scans.put("range", () -> new Scan(b("a2"), b("b2")));
    scans.put("equal bounds", () -> new Scan(b("a2"), b("a2")));
    scans.put("equal bounds, exclusive", () -> new Scan().withStartRow(b("a2")).withStopRow(b("a2")));
    scans.put("inclusive stop", () -> new Scan().withStartRow(b("a1"), false).withStopRow(b("b1"), true));
    scans.put("of a get", () -> new Scan(new Get(b("b1"))));
    scans.put("prefix", () -> new Scan().setRowPrefixFilter(b("b")));
    scans.put("reversed", () -> new Scan().setReversed(true));
    scans.put("reversed range", () -> new Scan(b("b1"), b("a1")).setReversed(true));
    scans.put("small", () -> new Scan().setSmall(true).setCaching(1));
    scans.put("small reversed", () -> new Scan().setSmall(true).setReversed(true));
    scans.put("limit", () -> new Scan().setLimit(3));
    scans.put("batch", () -> new Scan().setBatch(2).setCaching(1));
    scans.put("partial", () -> new Scan().setAllowPartialResults(true).setMaxResultSize(1));
    scans.put("reassembled", () -> new Scan().setMaxResultSize(1));
    scans.put("raw", () -> new Scan().setRaw(true).setMaxVersions().addFamily(F));
    scans.put("cursor", () -> new Scan().setNeedCursorResult(true));
    scans.put("stream", () -> new Scan().setReadType(Scan.ReadType.STREAM).setCacheBlocks(false));
    scans.forEach((name, scan) -> ask("scan " + name, () -> scan(table, (Scan) scan.ask())));
    ask("scan renew", () -> {
      try (ResultScanner scanner = table.getScanner(new Scan().setCaching(1))) {
        return show(scanner.next()) + " " + scanner.renewLease() + " " + show(scanner.next());
      }
    });
  }

  private static void filter(Table table, String name, Question filter) {
    ask("filter " + name, () -> scan(table, new Scan().setMaxVersions().setFilter((Filter) filter.ask())));
  }

  private static Filter fuzzy(String pattern, String mask) {
    return new FuzzyRowFilter(Arrays.asList(new Pair<>(b(pattern), b(mask))));
  }

  private static void filters(Table t) {
    BinaryComparator b1 = new BinaryComparator(b("b1"));
    filter(t, "ColumnCountGet", () -> new ColumnCountGetFilter(1));
    filter(t, "ColumnPagination", () -> new ColumnPaginationFilter(1, 1));
    filter(t, "ColumnPagination by name", () -> new ColumnPaginationFilter(1, b("r")));
    filter(t, "ColumnPrefix", () -> new ColumnPrefixFilter(b("r")));
    filter(t, "ColumnRange", () -> new ColumnRangeFilter(Q, false, b("x"), true));
    filter(t, "ColumnRange open", () -> new ColumnRangeFilter(null, true, b("r"), false));
    filter(t, "DependentColumn", () -> new DependentColumnFilter(G, b("x")));
    filter(t, "DependentColumn compared", () -> new DependentColumnFilter(F, Q, true, CompareOp.EQUAL, b1));
    filter(t, "Family", () -> new FamilyFilter(CompareOp.EQUAL, new BinaryComparator(G)));
    filter(t, "FirstKeyOnly", () -> new FirstKeyOnlyFilter());
    filter(t, "FirstKeyValueMatchingQualifiers", () -> new FirstKeyValueMatchingQualifiersFilter(Collections.singleton(Q)));
    filter(t, "FuzzyRow", () -> fuzzy("?1", "\\x01\\x00"));
    filter(t, "FuzzyRow fixed", () -> fuzzy("a2", "\\x00\\x00"));
    filter(t, "FuzzyRow any", () -> fuzzy("??", "\\x01\\x01"));
    filter(t, "InclusiveStop", () -> new InclusiveStopFilter(b("b1")));
    filter(t, "KeyOnly", () -> new KeyOnlyFilter());
    filter(t, "KeyOnly lengths", () -> new KeyOnlyFilter(true));
    filter(t, "MultiRowRange", () -> new MultiRowRangeFilter(new ArrayList<>(Arrays.asList(
        new MultiRowRangeFilter.RowRange("", true, "a2", false), new MultiRowRangeFilter.RowRange("b1", false, "", true)))));
    filter(t, "MultipleColumnPrefix", () -> new MultipleColumnPrefixFilter(new byte[][] { b("x"), b("r") }));
    filter(t, "Page", () -> new PageFilter(1));
    filter(t, "Prefix", () -> new PrefixFilter(b("a")));
    filter(t, "Qualifier", () -> new QualifierFilter(CompareOp.GREATER, new BinaryComparator(Q)));
    filter(t, "RandomRow none", () -> new RandomRowFilter(-1));
    filter(t, "RandomRow all", () -> new RandomRowFilter(2));
    for (CompareOp op : CompareOp.values()) filter(t, "Row " + op, () -> new RowFilter(op, b1));
    filter(t, "SingleColumnValue", () -> new SingleColumnValueFilter(F, Q, CompareOp.EQUAL, b1));
    filter(t, "SingleColumnValue missing", () -> {
      SingleColumnValueFilter filter = new SingleColumnValueFilter(F, b("r"), CompareOp.EQUAL, b("R"));
      filter.setFilterIfMissing(true);
      filter.setLatestVersionOnly(false);
      return filter;
    });
    filter(t, "SingleColumnValueExclude", () -> new SingleColumnValueExcludeFilter(F, Q, CompareOp.EQUAL, b1));
    filter(t, "Skip", () -> new SkipFilter(new ValueFilter(CompareOp.NOT_EQUAL, b1)));
    filter(t, "Timestamps", () -> new TimestampsFilter(Arrays.asList(1L, 3L)));
    filter(t, "Timestamps hinting", () -> new TimestampsFilter(Arrays.asList(1L, 3L), true));
    filter(t, "WhileMatch", () -> new WhileMatchFilter(new RowFilter(CompareOp.NOT_EQUAL, new BinaryComparator(b("a2")))));
    for (FilterList.Operator op : FilterList.Operator.values()) {
      filter(t, "List " + op, () -> new FilterList(op, fuzzy("?1", "\\x01\\x00"), new ColumnPrefixFilter(b("x"))));
      filter(t, "List empty " + op, () -> new FilterList(op));
    }
    filter(t, "parsed", () -> new ParseFilter().parseFilterString("PrefixFilter('b') AND ValueFilter(=, 'substring:r')"));
  }

  private static void comparators(Table table) {
    Map<String, ByteArrayComparable> all = new LinkedHashMap<>();
    all.put("Binary", new BinaryComparator(b("a1")));
    all.put("BinaryPrefix", new BinaryPrefixComparator(b("a")));
    for (BitComparator.BitwiseOp op : BitComparator.BitwiseOp.values()) all.put("Bit " + op, new BitComparator(b("R"), op));
    all.put("Null", new NullComparator());
    all.put("Regex", new RegexStringComparator("^.1$"));
    all.put("Regex flags", new RegexStringComparator("^A", Pattern.CASE_INSENSITIVE));
    all.put("Substring", new SubstringComparator("LD"));
    all.forEach((name, one) -> filter(table, "Value " + name, () -> new ValueFilter(CompareOp.EQUAL, one)));
    ask("filter Value Long", () -> {
      table.incrementColumnValue(b("long"), F, Q, 5);
      return show(table.get(new Get(b("long")).setFilter(new ValueFilter(CompareOp.LESS, new LongComparator(6)))));
    });
  }

  private static void change(Table table, String name, Command command) {
    ask(name, () -> {
      command.run();
      return show(table.get(new Get(b("a1")).setMaxVersions()));
    });
  }

  private static void changes(Table table) {
    change(table, "delete newest", () -> table.delete(new Delete(b("a1")).addColumn(F, Q)));
    change(table, "delete family version", () -> table.delete(new Delete(b("a1")).addFamilyVersion(G, 2)));
    change(table, "put TTL", () -> table.put(new Put(b("a1")).addColumn(G, Q, 5, Q).setTTL(1)));
    for (Durability durability : Durability.values()) {
      change(table, "put " + durability, () -> table.put(new Put(b("a1")).addColumn(G, b("d"), 6, b(durability.name())).setDurability(durability)));
    }
    change(table, "delete column", () -> table.delete(new Delete(b("a1")).addColumns(F, Q, 1)));
    change(table, "delete family", () -> table.delete(new Delete(b("a1")).addFamily(G, 6)));
    change(table, "mutateRow", () -> table.mutateRow(mutations("a1")));
    change(table, "delete row", () -> table.delete(new Delete(b("a1"))));
    ask("increment", () -> show(table.increment(new Increment(b("n")).addColumn(F, Q, 2).addColumn(G, Q, -1))));
    ask("increment by 0", () -> table.incrementColumnValue(b("n"), F, Q, 0));
    ask("increment silently", () -> show(table.increment(new Increment(b("n")).addColumn(F, Q, 2).setReturnResults(false))));
    ask("increment in a time range", () -> show(table.increment(new Increment(b("n")).addColumn(F, Q, 2).setTimeRange(0, 1))));
    ask("increment a text", () -> table.incrementColumnValue(b("a2"), F, Q, 1));
    ask("append", () -> show(table.append(new Append(b("a2")).add(F, Q, b("+")))));
    ask("append silently", () -> show(table.append(new Append(b("a2")).add(F, Q, b("+")).setReturnResults(false))));
  }

  private static RowMutations mutations(String row) throws Exception {
    RowMutations mutations = new RowMutations(b(row));
    mutations.add(new Put(b(row)).addColumn(F, b("m"), b("M")));
    mutations.add(new Delete(b(row)).addColumns(G, b("x")));
    return mutations;
  }

  private static void conditions(Table table) {
    byte[] row = b("b1");
    ask("checkAndPut absent", () -> table.checkAndPut(row, F, b("c"), null, new Put(row).addColumn(F, b("c"), Q)));
    ask("checkAndPut present", () -> table.checkAndPut(row, F, b("c"), null, new Put(row).addColumn(F, b("c"), Q)));
    for (CompareOp op : CompareOp.values()) {
      Question check = () -> table.checkAndPut(row, F, Q, op, b("a"), new Put(row).addColumn(G, Q, b(op.name())));
      if (op == CompareOp.NO_OP) refused("checkAndPut " + op, check::ask);
      else ask("checkAndPut " + op, check);
    }
    for (String value : "no b1".split(" ")) {
      ask("checkAndDelete " + value, () -> table.checkAndDelete(row, F, Q, b(value), new Delete(row).addColumns(F, b("c"))));
      ask("checkAndMutate " + value, () -> table.checkAndMutate(row, F, Q, CompareOp.EQUAL, b(value), mutations("b1")));
    }
    ask("checkAndMutate no family", () -> table.checkAndMutate(row, b("z"), Q, CompareOp.EQUAL, Q, mutations("b1")));
    ask("after the conditions", () -> show(table.get(new Get(row))));
  }

  private static void batches(Connection connection, Table table) {
    ask("batch", () -> {
      List<Row> actions = Arrays.asList(new Put(b("a5")).addColumn(F, Q, Q), new Get(b("b2")), new Delete(b("a2")),
          new Increment(b("n2")).addColumn(F, Q, 1), new Append(b("a6")).add(F, Q, Q), mutations("b7"), mutations("a7"));
      Object[] outcomes = new Object[actions.size()];
      table.batch(actions, outcomes);
      return showAll(outcomes);
    });
    Object[] outcomes = new Object[2];
    run("batch with a failure", () -> table.batch(
        Arrays.asList(new Put(b("a8")).addColumn(b("z"), Q, Q), new Put(b("a9")).addColumn(F, Q, Q)), outcomes));
    ask("its outcomes", () -> showAll(outcomes));
    run("delete many", () -> table.delete(new ArrayList<>(Arrays.asList(new Delete(b("n")), new Delete(b("long"))))));
    run("buffered", () -> {
      try (BufferedMutator mutator = connection.getBufferedMutator(T)) {
        mutator.mutate(Arrays.asList(new Put(b("a3")).addColumn(F, Q, Q), new Delete(b("n2"))));
      }
    });
    ask("after the batches", () -> scan(table, new Scan()));
  }

  private static void endpoint(Table table) {
    ask("multi-row endpoint", () -> {
      MutateRowsRequest.Builder request = MutateRowsRequest.newBuilder();
      for (String row : "e1 e2".split(" ")) request.addMutationRequest(ProtobufUtil.toMutation(MutationType.PUT, new Put(b(row)).addColumn(F, Q, Q)));
      MultiRowMutationService.newBlockingStub(table.coprocessorService(b("e1"))).mutateRows(null, request.build());
      return scan(table, new Scan(b("e"), b("f")));
    });
  }

  /** What 2.0 added, by reflection so that this file compiles with 1.x. */
  private static void newer(String zookeeper, Table table) throws Exception {
    if (org.apache.hadoop.hbase.util.VersionInfo.getVersion().startsWith("1.")) return;
    String hbase = "org.apache.hadoop.hbase.";
    Class<?> operator = Class.forName(hbase + "CompareOperator");
    filter(table, "ColumnValue", () -> Class.forName(hbase + "filter.ColumnValueFilter")
        .getConstructor(byte[].class, byte[].class, operator, byte[].class).newInstance(F, Q, operator.getField("EQUAL").get(null), b("b2")));
    ask("filter Value BigDecimal", () -> {
      table.put(new Put(b("decimal")).addColumn(F, Q, org.apache.hadoop.hbase.util.Bytes.toBytes(new java.math.BigDecimal("1.5"))));
      Object two = Class.forName(hbase + "filter.BigDecimalComparator").getConstructor(java.math.BigDecimal.class).newInstance(new java.math.BigDecimal("2"));
      return show(table.get(new Get(b("decimal")).setFilter(new ValueFilter(CompareOp.LESS, (ByteArrayComparable) two))));
    });
    ask("asynchronous get", () -> {
      Object opening = ConnectionFactory.class.getMethod("createAsyncConnection", org.apache.hadoop.conf.Configuration.class).invoke(null, configuration(zookeeper));
      Object async = Class.forName(hbase + "client.AsyncConnection").getMethod("getTable", TableName.class).invoke(((Future<?>) opening).get(), T);
      return show(((Future<?>) Class.forName(hbase + "client.AsyncTable").getMethod("get", Get.class).invoke(async, new Get(b("b2")))).get());
    });
  }

  private static void cluster(Admin admin) {
    String namespace = PREFIX + "space";
    ask("status", () -> admin.getClusterStatus().getServersSize());
    ask("master", () -> admin.getClusterStatus().getMaster() != null);
    ask("info port", () -> admin.getMasterInfoPort() >= -1);
    ask("balancer", () -> admin.setBalancerRunning(admin.isBalancerEnabled(), true) == admin.isBalancerEnabled());
    run("normalizer", () -> admin.isNormalizerEnabled());
    run("janitor", () -> admin.isCatalogJanitorEnabled());
    run("cleaner", () -> admin.isCleanerChoreEnabled());
    ask("security", () -> admin.getSecurityCapabilities());
    ask("dead servers", () -> admin.listDeadServers());
    ask("abort a procedure", () -> admin.abortProcedure(Long.MAX_VALUE, false));
    run("create namespace", () -> {
      admin.createNamespace(NamespaceDescriptor.create(namespace).build());
      await(() -> Arrays.stream(admin.listNamespaceDescriptors()).anyMatch(one -> one.getName().equals(namespace)));
    });
    run("modify namespace", () -> admin.modifyNamespace(NamespaceDescriptor.create(namespace).addConfiguration("a", "b").build()));
    ask("describe namespace", () -> {
      await(() -> !admin.getNamespaceDescriptor(namespace).getConfiguration().isEmpty());
      return admin.getNamespaceDescriptor(namespace).getConfiguration();
    });
    ask("list namespaces", () -> admin.listNamespaceDescriptors().length >= 3);
    ask("tables of a namespace", () -> admin.listTableNamesByNamespace(namespace).length);
    run("delete namespace", () -> admin.deleteNamespace(namespace));
  }

  private static void regions(Admin admin, Table table) {
    run("flush", () -> admin.flush(T));
    run("flush region", () -> admin.flushRegion(admin.getTableRegions(T).get(0).getRegionName()));
    run("compact", () -> admin.compact(T));
    run("major compact", () -> admin.majorCompact(T, F));
    run("compaction state", () -> admin.getCompactionState(T));
    run("last major compaction", () -> admin.getLastMajorCompactionTimestamp(T));
    ask("online regions", () -> admin.getOnlineRegions(admin.getClusterStatus().getServers().iterator().next()).containsAll(admin.getTableRegions(T)));
    run("move", () -> admin.move(admin.getTableRegions(T).get(0).getEncodedNameAsBytes(),
        b(admin.getClusterStatus().getServers().iterator().next().getServerName())));
    ask("after the flush", () -> scan(table, new Scan()));
  }

  private static void schema(Connection connection, Admin admin) {
    String snapshot = PREFIX + "snapshot";
    TableName clone = TableName.valueOf(PREFIX + "clone");
    run("snapshot", () -> admin.snapshot(snapshot, T));
    ask("list snapshots", () -> admin.listSnapshots(snapshot).size());
    run("clone", () -> admin.cloneSnapshot(snapshot, clone));
    ask("the clone", () -> {
      await(() -> admin.isTableAvailable(clone));
      return show(connection.getTable(clone).get(new Get(b("b2"))));
    });
    run("disable", () -> admin.disableTable(T));
    ask("is disabled", () -> admin.isTableDisabled(T));
    run("disable twice", () -> admin.disableTable(T));
    run("add family", () -> admin.addColumn(T, new HColumnDescriptor("h")));
    run("modify family", () -> admin.modifyColumn(T, new HColumnDescriptor("h").setMaxVersions(7)));
    run("delete family", () -> admin.deleteColumn(T, G));
    run("modify table", () -> admin.modifyTable(T, new HTableDescriptor(admin.getTableDescriptor(T)).setValue("a", "b")));
    run("enable", () -> admin.enableTable(T));
    ask("alter status", () -> admin.getAlterStatus(T));
    ask("altered", () -> {
      HTableDescriptor now = admin.getTableDescriptor(T);
      return now.getValue("a") + " " + now.getFamily(b("h")).getMaxVersions() + " " + now.hasFamily(G);
    });
    run("truncate", () -> {
      admin.disableTable(T);
      admin.truncateTable(T, true);
    });
    ask("truncated", () -> admin.getTableRegions(T).size() + " " + scan(connection.getTable(T), new Scan()));
    run("split", () -> admin.split(T, b("x")));
    TableName pair = TableName.valueOf(PREFIX + "pair");
    ask("merge", () -> {
      admin.createTable(descriptor(pair), new byte[][] { Q });
      List<HRegionInfo> regions = admin.getTableRegions(pair);
      admin.mergeRegions(regions.get(0).getEncodedNameAsBytes(), regions.get(1).getEncodedNameAsBytes(), false);
      await(() -> admin.getTableRegions(pair).size() == 1);
      return admin.getTableRegions(pair).size();
    });
    for (TableName name : Arrays.asList(clone, pair, T)) {
      run("drop", () -> {
        admin.disableTable(name);
        admin.deleteTable(name);
      });
    }
    run("delete snapshot", () -> admin.deleteSnapshot(snapshot));
  }
}
