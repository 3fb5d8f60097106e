import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

/**
 * The jobs of {@code npm run bench -- flink}. For each input line {@code SINK HOST:PORT INTERVAL
 * RECORDS} it runs the same SQL query into a new table, and prints the job's seconds.
 */
public final class FlinkBench {
  private static final int SAMPLES = 200;
  private static final byte[] FAMILY = Bytes.toBytes("d");

  private FlinkBench() {}

  public static void main(String[] args) throws Exception {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      String[] words = line.split(" ");
      System.out.println(
          "seconds " + measure(words[0], words[1], words[2], Long.parseLong(words[3])));
    }
    System.exit(0);
  }

  private static double measure(String sink, String host, String interval, long records)
      throws Exception {
    var config = HBaseConfiguration.create();
    config.set("hbase.zookeeper.quorum", host);
    TableName name = TableName.valueOf("flink_bench_" + System.nanoTime());
    try (Connection connection = ConnectionFactory.createConnection(config);
        Admin admin = connection.getAdmin();
        Table table = connection.getTable(name)) {
      admin.createTable(
          TableDescriptorBuilder.newBuilder(name)
              .setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY))
              .build());
      try {
        double seconds =
            run(options(sink, host) + ", 'table-name' = '" + name + "'", interval, records);
        for (long id = records; id > 0; id -= Math.max(1, records / SAMPLES)) {
          byte[] key = Bytes.toBytes(new StringBuilder(Long.toString(id)).reverse().toString());
          byte[] value = table.get(new Get(key)).getValue(FAMILY, Bytes.toBytes("n"));
          if (value == null || Bytes.toLong(value) != id) {
            throw new IllegalStateException(sink + " did not write record " + id);
          }
        }
        return seconds;
      } finally {
        admin.disableTable(name);
        admin.deleteTable(name);
      }
    }
  }

  /** Both connectors send 2 MiB at a time: the peer's default limit of 1,000 rows is lifted. */
  private static String options(String sink, String host) {
    return sink.equals("hbase")
        ? "'connector' = 'hbase-2.2', 'sink.buffer-flush.max-rows' = '0', 'zookeeper.quorum' = '"
            + host
            + "'"
        : "'connector' = 'cellar', 'url' = 'cellar://"
            + host
            + "', 'sink.delivery-guarantee' = '"
            + sink
            + "'";
  }

  /** Returns the time from the job's start until all its rows are visible. */
  private static double run(String options, String interval, long records) throws Exception {
    StreamExecutionEnvironment env =
        StreamExecutionEnvironment.getExecutionEnvironment(
            Configuration.fromMap(
                Map.of(
                    "execution.checkpointing.interval",
                    interval + " s",
                    "parallelism.default",
                    "2",
                    "restart-strategy.type",
                    "none")));
    StreamTableEnvironment sql = StreamTableEnvironment.create(env);
    sql.createTemporaryView("ids", sql.fromDataStream(env.fromSequence(1, records)).as("id"));
    sql.executeSql(
        "CREATE TABLE sink (k STRING, d ROW<n BIGINT, body STRING>) WITH (" + options + ")");
    // Reversed digits scatter the keys.
    String insert =
        "INSERT INTO sink SELECT REVERSE(s), ROW(id, body) FROM (SELECT id, CAST(id AS STRING) AS s,"
            + " CONCAT(CAST(id AS STRING), '"
            + "x".repeat(90)
            + "') AS body FROM ids)";
    return sql.executeSql(insert)
            .getJobClient()
            .orElseThrow()
            .getJobExecutionResult()
            .get()
            .getNetRuntime()
        / 1000.0;
  }
}
