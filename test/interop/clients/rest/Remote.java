import java.util.*;
import java.util.concurrent.Callable;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.*;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.filter.*;
import org.apache.hadoop.hbase.rest.client.*;
import org.apache.hadoop.hbase.util.Bytes;

/** Prints what HBase's RemoteAdmin and RemoteHTable get from a REST gateway: Remote HOST:PORT. */
public class Remote {
  static final String NAME = "rest_remote";
  static final byte[] F = b("f"), G = b("g"), Q = b("q");

  static byte[] b(String text) {
    return Bytes.toBytes(text);
  }

  static String text(Object value) {
    if (value instanceof Object[] values) return text(Arrays.asList(values));
    if (value instanceof Result result) return result.isEmpty() ? "[]" : text(result.rawCells());
    if (value instanceof Cell cell) return CellUtil.toString(cell, true).replaceAll("1\\d{12}", "NOW");
    if (!(value instanceof Iterable<?> values)) return String.valueOf(value);
    List<String> texts = new ArrayList<>();
    for (Object one : values) texts.add(text(one));
    return texts.toString();
  }

  static void step(String name, Callable<Object> call) {
    try {
      System.out.println(name + ": " + text(call.call()));
    } catch (Exception error) {
      System.out.println(name + " failed: " + error.getMessage());
    }
  }

  static Put put(String row, long ts, String value) {
    return new Put(b(row)).addColumn(F, Q, ts, b(value)).addColumn(G, b(""), ts, b(value));
  }

  public static void main(String[] arguments) throws Exception {
    Configuration conf = new Configuration(false);
    Client client = new Client(new Cluster().add(arguments[0]), conf, false);
    RemoteAdmin admin = new RemoteAdmin(client, conf);
    if (admin.isTableAvailable(NAME)) admin.deleteTable(NAME);
    step("version", () -> admin.getRestVersion().getRESTVersion());
    step("cluster version", () -> admin.getClusterVersion().getVersion().startsWith("2."));
    step("available", () -> admin.isTableAvailable(NAME));
    admin.createTable(new HTableDescriptor(TableName.valueOf(NAME))
      .addFamily(new HColumnDescriptor(F).setMaxVersions(3)).addFamily(new HColumnDescriptor(G)));
    step("available", () -> admin.isTableAvailable(NAME));
    step("listed", () -> admin.getTableList().toString().contains(NAME));
    step("live nodes", () -> admin.getClusterStatus().getLiveNodes().size());

    RemoteHTable table = new RemoteHTable(client, conf, NAME);
    step("families", () -> table.getTableDescriptor().getColumnFamilies());
    table.put(put("a", 1, "one"));
    table.put(List.of(put("a", 2, "two"), put("b !$&/,", 3, "three"), put("c", 4, "four")));
    table.put(new Put(b("d")).addColumn(F, Q, b("now")));
    step("get", () -> table.get(new Get(b("a"))));
    step("odd key", () -> table.get(new Get(b("b !$&/,"))));
    step("versions", () -> table.get(new Get(b("a")).addColumn(F, Q).readVersions(3)));
    step("timestamp", () -> table.get(new Get(b("a")).addFamily(F).setTimestamp(1)));
    step("time range", () -> table.get(new Get(b("a")).setTimeRange(0, 2)));
    step("absent", () -> table.get(new Get(b("x"))));
    step("several", () -> table.get(List.of(new Get(b("c")), new Get(b("x")), new Get(b("a")))));
    step("exists", () -> table.exists(new Get(b("a"))) + " " + table.exists(new Get(b("x"))));
    step("scan", () -> table.getScanner(new Scan()));
    step("pages", () -> {
      try (ResultScanner scanner = table.getScanner(new Scan().withStartRow(b("b")).addFamily(F))) {
        return new Object[] { scanner.next(2), scanner.next(), scanner.next() };
      }
    });
    for (Filter filter : List.of(
      new FilterList(new PrefixFilter(b("a")), new KeyOnlyFilter()),
      new SingleColumnValueFilter(F, Q, CompareOperator.GREATER, b("one")),
      new ValueFilter(CompareOperator.EQUAL, new BitComparator(b("two"), BitComparator.BitwiseOp.XOR)),
      new ValueFilter(CompareOperator.NOT_EQUAL, new NullComparator()),
      new FuzzyRowFilter(Arrays.asList(new org.apache.hadoop.hbase.util.Pair<>(b("? "), new byte[] { 1, 0 }))),
      new MultiRowRangeFilter(Arrays.asList(new MultiRowRangeFilter.RowRange(b("b"), true, b("c"), true))),
      new TimestampsFilter(Arrays.asList(1L, 4L)))) {
      step(filter.getClass().getSimpleName(), () -> table.getScanner(new Scan().setFilter(filter)));
    }
    for (String expected : List.of("one", "two")) {
      step("check and put", () ->
        table.checkAndMutate(b("a"), F).qualifier(Q).ifEquals(b(expected)).thenPut(new Put(b("a")).addColumn(F, Q, 5, b("five"))));
    }
    for (String expected : List.of("one", "four")) {
      step("check and delete", () ->
        table.checkAndMutate(b("c"), F).qualifier(Q).ifEquals(b(expected)).thenDelete(new Delete(b("c"))));
    }
    table.delete(new Delete(b("a"), 2));
    table.delete(List.of(new Delete(b("d")), new Delete(b("b !$&/,")).addFamily(G)));
    step("after deletes", () -> table.getScanner(new Scan().readVersions(3)));
    step("unknown family", () -> {
      table.put(new Put(b("a")).addColumn(b("h"), Q, Q));
      return "written";
    });
    admin.deleteTable(NAME);
    step("available", () -> admin.isTableAvailable(NAME));
    client.shutdown();
  }
}
