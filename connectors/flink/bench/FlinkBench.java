import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.connector.source.ReaderOutput;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.lib.NumberSequenceSource;
import org.apache.flink.api.connector.source.lib.NumberSequenceSource.NumberSequenceSplit;
import org.apache.flink.api.connector.source.lib.util.IteratorSourceReader;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.io.InputStatus;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;
import org.apache.flink.util.NumberSequenceIterator;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptor;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

/**
 * The jobs of {@code npm run bench -- flink}. It runs one for each line of its input, checks the
 * rows, and prints {@code result} with JSON. CONNECTOR is {@code hbase}, or for Cellar the sink's
 * guarantee.
 *
 * <pre>
 * write CONNECTOR HOST:PORT INTERVAL SECONDS    writes a new table for at least so long
 * load  CONNECTOR HOST:PORT TABLE ROWS          creates and flushes a table of four regions
 * read  CONNECTOR HOST:PORT TABLE ROWS          sums both its columns
 * drop  CONNECTOR HOST:PORT TABLE
 * </pre>
 */
public final class FlinkBench {
  private static final int SAMPLES = 100;
  private static final int CHECKPOINTS_MIN = 3;
  private static final int LOAD_BATCH = 5000;
  private static final int REGIONS = 4;

  /** All ids have ten digits. */
  private static final long FIRST_ID = 1_000_000_000L;

  private static final String PADDING = "x".repeat(90);
  private static final byte[] FAMILY = Bytes.toBytes("d");
  private static final byte[] N = Bytes.toBytes("n");

  /** The ids that one subtask has emitted, and the checkpoints that completed meanwhile. */
  private record Emitted(long first, long count, int checkpoints) {}

  private static final Queue<Emitted> EMITTED = new ConcurrentLinkedQueue<>();

  private FlinkBench() {}

  public static void main(String[] args) {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try {
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        System.out.println("result " + run(line.split(" ")));
      }
      System.exit(0);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private static String run(String[] words) throws Exception {
    String options = options(words[1], words[2]);
    if (words[0].equals("read")) {
      return read(options, words[3], Long.parseLong(words[4]));
    }
    var config = HBaseConfiguration.create();
    config.set("hbase.zookeeper.quorum", words[2]);
    try (Connection connection = ConnectionFactory.createConnection(config)) {
      switch (words[0]) {
        case "write":
          return write(connection, options, Integer.parseInt(words[3]), Integer.parseInt(words[4]));
        case "load":
          load(connection, TableName.valueOf(words[3]), Long.parseLong(words[4]));
          return "{}";
        default:
          drop(connection, TableName.valueOf(words[3]));
          return "{}";
      }
    }
  }

  /** Both sinks send 2 MiB at a time. The peer buffers by rows, 1,000 by default. */
  private static String options(String connector, String host) {
    return connector.equals("hbase")
        ? "'connector' = 'hbase-2.2', 'sink.buffer-flush.max-rows' = '17000',"
            + " 'zookeeper.quorum' = '%s'".formatted(host)
        : "'connector' = 'cellar', 'url' = 'cellar://%s', 'sink.delivery-guarantee' = '%s'"
            .formatted(host, connector);
  }

  private static void declare(TableEnvironment sql, String options, String table) {
    sql.executeSql(
        "CREATE TABLE t (k STRING, d ROW<n BIGINT, body STRING>) WITH (%s, 'table-name' = '%s')"
            .formatted(options, table));
  }

  private static Configuration configuration() {
    return Configuration.fromMap(
        Map.of("parallelism.default", "2", "restart-strategy.type", "none"));
  }

  private static TableDescriptor descriptor(TableName name) {
    return TableDescriptorBuilder.newBuilder(name)
        .setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY))
        .build();
  }

  private static void drop(Connection connection, TableName name) throws IOException {
    try (Admin admin = connection.getAdmin()) {
      admin.disableTable(name);
      admin.deleteTable(name);
    }
  }

  /** Returns the time from the job's start to its end, when all its rows are visible. */
  private static double secondsOf(TableResult job) throws Exception {
    return job.getJobClient().orElseThrow().getJobExecutionResult().get().getNetRuntime() / 1000.0;
  }

  private static String write(Connection connection, String options, int interval, int seconds)
      throws Exception {
    TableName name = TableName.valueOf("flink_bench_" + System.nanoTime());
    try (Admin admin = connection.getAdmin()) {
      admin.createTable(descriptor(name));
    }
    try (Table table = connection.getTable(name)) {
      EMITTED.clear();
      Configuration config = configuration();
      config.setString("execution.checkpointing.interval", interval + " s");
      StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(config);
      StreamTableEnvironment sql = StreamTableEnvironment.create(env);
      var ids = env.fromSource(new TimedIds(seconds), WatermarkStrategy.noWatermarks(), "ids");
      sql.createTemporaryView("ids", sql.fromDataStream(ids).as("id"));
      declare(sql, options, name.toString());
      // Reversed digits scatter the keys.
      String insert =
          "INSERT INTO t SELECT REVERSE(CAST(id AS STRING)),"
              + " ROW(id, CONCAT(CAST(id AS STRING), '%s')) FROM ids".formatted(PADDING);
      double took = secondsOf(sql.executeSql(insert));
      for (Emitted part : EMITTED) {
        checkWritten(table, part);
      }
      long records = EMITTED.stream().mapToLong(Emitted::count).sum();
      int checkpoints = EMITTED.stream().mapToInt(Emitted::checkpoints).min().orElseThrow();
      return "{\"seconds\":%s,\"records\":%s,\"checkpoints\":%s}"
          .formatted(took, records, checkpoints);
    } finally {
      drop(connection, name);
    }
  }

  private static void checkWritten(Table table, Emitted part) throws IOException {
    long step = Math.max(1, part.count / SAMPLES);
    for (long id = part.first + part.count - 1; id >= part.first; id -= step) {
      byte[] key = Bytes.toBytes(new StringBuilder(Long.toString(id)).reverse().toString());
      byte[] value = table.get(new Get(key)).getValue(FAMILY, N);
      if (value == null || Bytes.toLong(value) != id) {
        throw new IllegalStateException("record " + id + " was not written");
      }
    }
  }

  /** Counts until a checkpoint completes after the given time, and at least the third. */
  private static final class TimedIds extends NumberSequenceSource {
    private static final long serialVersionUID = 1L;

    private final int seconds;

    TimedIds(int seconds) {
      super(FIRST_ID, 9 * FIRST_ID);
      this.seconds = seconds;
    }

    @Override
    public SourceReader<Long, NumberSequenceSplit> createReader(SourceReaderContext context) {
      return new IteratorSourceReader<Long, NumberSequenceIterator, NumberSequenceSplit>(context) {
        private final long endNanos = System.nanoTime() + seconds * 1_000_000_000L;
        private long first;
        private long count;
        private int checkpoints;
        private boolean isDone;

        @Override
        protected Long convert(Long id) {
          first = count++ == 0 ? id : first;
          return id;
        }

        @Override
        public InputStatus pollNext(ReaderOutput<Long> output) {
          return isDone ? InputStatus.END_OF_INPUT : super.pollNext(output);
        }

        @Override
        public void notifyCheckpointComplete(long checkpointId) {
          if (!isDone && ++checkpoints >= CHECKPOINTS_MIN && System.nanoTime() >= endNanos) {
            isDone = true;
            EMITTED.add(new Emitted(first, count, checkpoints));
          }
        }
      };
    }
  }

  private static void load(Connection connection, TableName name, long rows) throws IOException {
    byte[][] splits = new byte[REGIONS - 1][];
    for (int i = 1; i < REGIONS; i++) {
      splits[i - 1] = Bytes.toBytes(Long.toString(FIRST_ID + i * rows / REGIONS));
    }
    try (Admin admin = connection.getAdmin();
        Table table = connection.getTable(name)) {
      admin.createTable(descriptor(name), splits);
      List<Put> puts = new ArrayList<>();
      for (long n = 0; n < rows; n++) {
        String key = Long.toString(FIRST_ID + n);
        puts.add(
            new Put(Bytes.toBytes(key))
                .addColumn(FAMILY, N, Bytes.toBytes(n))
                .addColumn(FAMILY, Bytes.toBytes("body"), Bytes.toBytes(key + PADDING)));
        if (puts.size() == LOAD_BATCH || n == rows - 1) {
          table.put(puts);
          puts.clear();
        }
      }
      admin.flush(name);
    }
  }

  private static String read(String options, String table, long rows) throws Exception {
    Configuration config = configuration();
    config.setString("execution.runtime-mode", "batch");
    TableEnvironment sql = TableEnvironment.create(config);
    declare(sql, options, table);
    TableResult job =
        sql.executeSql(
            "SELECT COUNT(k), SUM(d.n), SUM(CAST(CHAR_LENGTH(d.body) AS BIGINT)) FROM t");
    try (CloseableIterator<Row> result = job.collect()) {
      Row found = result.next();
      if (result.hasNext() || !found.equals(Row.of(rows, rows * (rows - 1) / 2, 100 * rows))) {
        throw new IllegalStateException("the sums are wrong: " + found);
      }
      return "{\"seconds\":%s}".formatted(secondsOf(job));
    }
  }
}
