import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CompareOperator;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.filter.SingleColumnValueFilter;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.VersionInfo;

/**
 * The one client process that drives every server, with the keys and mixes of src/cli/bench/rows.ts
 * and src/cli/bench/driver.ts. Each input line is a command, and gets one line of JSON:
 *
 * <pre>
 * version
 * ADDRESS connect | disconnect | flush
 * ADDRESS create ROWS COLUMNS VALUE_LENGTH
 * ADDRESS load FROM TO
 * ADDRESS search MS
 * ADDRESS mix MS THREADS KEYS READ UPDATE INSERT SCAN     (increments take the remaining share)
 * </pre>
 */
public class BenchClient {
  static final TableName TABLE = TableName.valueOf("bench");
  static final byte[] FAMILY = Bytes.toBytes("f"), COUNTER = Bytes.toBytes("n");
  static final byte[] HEX = Bytes.toBytes("0123456789abcdef");
  static final int BATCH_ROWS = 1000, SCAN_ROWS_MAX = 100;
  /** One random value in a hundred is less than this. */
  static final byte[] SEARCH_BOUND = Bytes.toBytes((short) (65536 / 100));
  static final double ZIPF = 0.99;
  static final Map<String, BenchClient> CLIENTS = new HashMap<>();
  static final ExecutorService THREADS = Executors.newCachedThreadPool();

  final Connection connection;
  final SplittableRandom seeds = new SplittableRandom(59);
  final AtomicInteger nextRow = new AtomicInteger();
  int rows, valueLength;
  /** The loaded rows that a search must find, or -1 before the first search. */
  int matches;
  byte[][] columns;
  double zeta, eta;
  /** The sum of the bytes read. It is stored, so that the compiler cannot drop the reading. */
  long sum;

  public static void main(String[] args) throws IOException {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      try {
        System.out.println(respond(line.split(" ")));
      } catch (Throwable error) {
        System.out.println("{\"error\":\"" + String.valueOf(error).replaceAll("[\"\\\\\\p{Cntrl}]", " ") + "\"}");
      }
    }
    System.exit(0);
  }

  static String respond(String[] words) throws Exception {
    if (words[0].equals("version")) return "{\"version\":\"" + VersionInfo.getVersion() + "\"}";
    BenchClient client = CLIENTS.get(words[0]);
    long start = System.nanoTime(), count = 0;
    switch (words[1]) {
      case "connect" -> CLIENTS.put(words[0], new BenchClient(words[0]));
      case "disconnect" -> CLIENTS.remove(words[0]).connection.close();
      case "create" -> client.create(Integer.parseInt(words[2]), Integer.parseInt(words[3]), Integer.parseInt(words[4]));
      case "load" -> count = client.load(Integer.parseInt(words[2]), Integer.parseInt(words[3]));
      case "flush" -> client.flush();
      case "search" -> count = client.search(Long.parseLong(words[2]));
      case "mix" -> count = client.mix(words);
      default -> throw new IllegalArgumentException("unknown command " + words[1]);
    }
    return "{\"count\":" + count + ",\"seconds\":" + (System.nanoTime() - start) / 1e9 + "}";
  }

  /** Connects, and returns when the server has responded to a get. */
  BenchClient(String address) throws IOException {
    Configuration conf = HBaseConfiguration.create();
    conf.set("hbase.client.registry.impl", "org.apache.hadoop.hbase.client.RpcConnectionRegistry");
    conf.set("hbase.client.bootstrap.servers", address);
    conf.setInt("hbase.client.pause", 20);
    conf.setInt("hbase.client.operation.timeout", 60_000);
    connection = ConnectionFactory.createConnection(conf);
    try (Table meta = connection.getTable(TableName.META_TABLE_NAME)) {
      meta.get(new Get(Bytes.toBytes("first")));
    }
  }

  void create(int rows, int columnCount, int valueLength) throws IOException {
    this.rows = rows;
    this.valueLength = valueLength;
    nextRow.set(rows);
    matches = -1;
    columns = new byte[columnCount][];
    Arrays.setAll(columns, i -> Bytes.toBytes("c" + i));
    zeta = 0;
    for (int i = 1; i <= rows; i++) zeta += 1 / Math.pow(i, ZIPF);
    eta = (1 - Math.pow(2.0 / rows, 1 - ZIPF)) / (1 - (1 + Math.pow(0.5, ZIPF)) / zeta);
    drop();
    try (Admin admin = connection.getAdmin()) {
      admin.createTable(TableDescriptorBuilder.newBuilder(TABLE)
          .setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY)).build());
    }
    // The location of the dropped table's region would cost the first measured call a retry.
    connection.clearRegionLocationCache();
  }

  void drop() throws IOException {
    try (Admin admin = connection.getAdmin()) {
      if (!admin.tableExists(TABLE)) return;
      if (admin.isTableEnabled(TABLE)) admin.disableTable(TABLE);
      admin.deleteTable(TABLE);
    }
  }

  long load(int from, int to) throws IOException {
    SplittableRandom random = seeds.split();
    try (Table table = connection.getTable(TABLE)) {
      for (int at = from; at < to; at += BATCH_ROWS) {
        List<Put> puts = new ArrayList<>();
        for (int n = at; n < Math.min(to, at + BATCH_ROWS); n++) puts.add(buildPut(key(n), random));
        table.put(puts);
      }
    }
    return to - from;
  }

  void flush() throws IOException {
    try (Admin admin = connection.getAdmin()) {
      admin.flush(TABLE);
    }
  }

  /** Repeats a scan with a filter on the middle column, and returns the rows that were searched. */
  long search(long ms) throws IOException {
    byte[] column = columns[columns.length / 2];
    if (matches < 0) matches = countMatches(new Scan(), column);
    long end = System.nanoTime() + ms * 1_000_000, count = 0;
    do {
      Scan scan = new Scan().setFilter(new SingleColumnValueFilter(FAMILY, column, CompareOperator.LESS, SEARCH_BOUND));
      if (countMatches(scan, column) != matches) throw new IllegalStateException("the filter dropped a matching row");
      count += rows;
    } while (System.nanoTime() < end);
    return count;
  }

  int countMatches(Scan scan, byte[] column) throws IOException {
    int count = 0;
    try (Table table = connection.getTable(TABLE); ResultScanner scanner = table.getScanner(scan)) {
      for (Result result : scanner) {
        consume(result);
        if (Bytes.compareTo(result.getValue(FAMILY, column), SEARCH_BOUND) < 0) count++;
        else if (scan.hasFilter()) throw new IllegalStateException("the filter passed a wrong row");
      }
    }
    return count;
  }

  long mix(String[] words) throws Exception {
    long end = System.nanoTime() + Long.parseLong(words[2]) * 1_000_000;
    double[] bounds = Arrays.stream(words, 5, 9).mapToDouble(Double::parseDouble).toArray();
    Arrays.parallelPrefix(bounds, Double::sum);
    List<Callable<Long>> callers = new ArrayList<>();
    for (int i = Integer.parseInt(words[3]); i > 0; i--) {
      SplittableRandom random = seeds.split();
      callers.add(() -> {
        long count = 0;
        try (Table table = connection.getTable(TABLE)) {
          do {
            operate(table, pick(words[4], random), bounds, random);
            count++;
          } while (System.nanoTime() < end);
        }
        return count;
      });
    }
    long total = 0;
    for (Future<Long> count : THREADS.invokeAll(callers)) total += count.get();
    return total;
  }

  void operate(Table table, byte[] key, double[] bounds, SplittableRandom random) throws IOException {
    double choice = random.nextDouble();
    if (choice < bounds[0]) consume(table.get(new Get(key)));
    else if (choice < bounds[1]) table.put(buildPut(key, random));
    else if (choice < bounds[2]) table.put(buildPut(key(nextRow.getAndIncrement()), random));
    else if (choice < bounds[3]) {
      int limit = 1 + random.nextInt(SCAN_ROWS_MAX);
      Scan scan = new Scan().withStartRow(key).setLimit(limit).setCaching(limit).setReadType(Scan.ReadType.PREAD);
      try (ResultScanner scanner = table.getScanner(scan)) {
        consume(scanner.next());
        for (Result result : scanner) consume(result);
      }
    } else table.incrementColumnValue(key, FAMILY, COUNTER, 1, Durability.USE_DEFAULT);
  }

  /** Reads every value. Throws if the row or one of its columns is missing. */
  void consume(Result result) {
    if (result == null || result.size() < columns.length) throw new IllegalStateException("a loaded row is missing");
    long own = 0;
    for (Cell cell : result.rawCells()) {
      byte[] bytes = cell.getValueArray();
      for (int at = cell.getValueOffset(), end = at + cell.getValueLength(); at < end; at++) own += bytes[at];
    }
    sum = own;
  }

  Put buildPut(byte[] key, SplittableRandom random) {
    Put put = new Put(key);
    for (byte[] column : columns) {
      byte[] value = new byte[valueLength];
      random.nextBytes(value);
      put.addColumn(FAMILY, column, value);
    }
    return put;
  }

  byte[] pick(String keys, SplittableRandom random) {
    return switch (keys) {
      case "one" -> key(0);
      case "uniform" -> key(random.nextInt(rows));
      case "zipf" -> key(Integer.remainderUnsigned(hash(zipfRank(random.nextDouble()) + 1), rows));
      default -> throw new IllegalArgumentException("unknown key distribution " + keys);
    };
  }

  int zipfRank(double fraction) {
    if (fraction * zeta < 1) return 0;
    if (fraction * zeta < 1 + Math.pow(0.5, ZIPF)) return 1;
    return Math.min(rows - 1, (int) (rows * Math.pow(eta * fraction - eta + 1, 1 / (1 - ZIPF))));
  }

  static byte[] key(int n) {
    byte[] key = Arrays.copyOf(Bytes.toBytes("user"), 16);
    long digits = (long) hash(n) << 16 | hash(~n) & 0xffff;
    for (int i = 0; i < 12; i++) key[4 + i] = HEX[(int) (digits >>> 44 - 4 * i) & 15];
    return key;
  }

  static int hash(int n) {
    int h = (n ^ n >>> 16) * 0x85ebca6b;
    h = (h ^ h >>> 13) * 0xc2b2ae35;
    return h ^ h >>> 16;
  }
}
