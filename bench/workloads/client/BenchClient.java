import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.util.Bytes;

/** The workloads and the commands of client.ts with HBase's Java client and its default settings. */
public final class BenchClient {
  private static final byte[] FAMILY = Bytes.toBytes("f");
  private static final byte[] QUALIFIER = Bytes.toBytes("v");
  private static final byte[] VALUE = Bytes.toBytes("x".repeat(100));
  private static int rows;

  interface Step {
    int run(Table table) throws Exception;
  }

  /** Arguments: ZooKeeper's host:port, the table that is read, its rows. */
  public static void main(String[] args) throws Exception {
    Configuration conf = HBaseConfiguration.create();
    conf.set("hbase.zookeeper.quorum", args[0]);
    rows = Integer.parseInt(args[2]);
    try (Connection connection = ConnectionFactory.createConnection(conf)) {
      Step get = table -> {
        if (table.get(new Get(row())).getValue(FAMILY, QUALIFIER).length != VALUE.length) throw new AssertionError();
        return 1;
      };
      get.run(connection.getTable(TableName.valueOf(args[1])));
      System.out.println("ready");
      Step scan = table -> {
        int count = 0;
        try (ResultScanner scanner = table.getScanner(new Scan())) {
          for (Result result : scanner) if (result.getValue(FAMILY, QUALIFIER).length == VALUE.length) count++;
        }
        if (count != rows) throw new AssertionError(count + " rows");
        return count;
      };
      Step put = table -> {
        table.put(put());
        return 1;
      };
      Step batch = table -> {
        List<Put> puts = new ArrayList<>();
        for (int i = 0; i < 100; i++) puts.add(put());
        table.put(puts);
        return puts.size();
      };
      Map<String, Step> steps = Map.of("gets", get, "scans", scan, "puts", put, "batches", batch);
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null;) {
        String[] word = line.split(" ");
        System.out.println(measure(connection, TableName.valueOf(word[1]), steps.get(word[0]),
            Integer.parseInt(word[2]), Long.parseLong(word[3])));
      }
    }
  }

  private static byte[] row() {
    return Bytes.toBytes("r" + (10_000_000 + ThreadLocalRandom.current().nextInt(rows)));
  }

  private static Put put() {
    return new Put(row()).addColumn(FAMILY, QUALIFIER, VALUE);
  }

  /** Returns the rows done and the milliseconds taken. */
  private static String measure(Connection connection, TableName name, Step step, int threads, long ms) throws Exception {
    ExecutorService pool = Executors.newFixedThreadPool(threads);
    long start = System.nanoTime();
    Callable<Long> loop = () -> {
      long done = 0;
      try (Table table = connection.getTable(name)) {
        while (System.nanoTime() - start < ms * 1_000_000) done += step.run(table);
      }
      return done;
    };
    try {
      long done = 0;
      for (Future<Long> one : pool.invokeAll(java.util.Collections.nCopies(threads, loop))) done += one.get();
      return done + " " + (System.nanoTime() - start) / 1e6;
    } finally {
      pool.shutdown();
    }
  }
}
