import io.cellardb.client.Values;
import io.cellardb.flink.CellarSink;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Streams numbers into Cellar, kills a task halfway, and counts them. run.sh starts it. */
public final class ExactlyOnceExample {
  private static final int RECORDS = 10_000;

  private ExactlyOnceExample() {}

  /** Takes the path of Cellar's command line program and an empty data folder. */
  public static void main(String[] args) throws Exception {
    cellar(args, "create", "numbers", "d").waitFor();
    Process server = cellar(args, "serve", args[1], "--port", "0", "--json", "--stop-with-input");
    String url = server.inputReader().readLine().replaceAll(".*\"http\":\"([^\"]+)\".*", "$1");
    System.out.println("Streaming " + RECORDS + " records to " + url);
    try {
      stream(url);
    } finally {
      server.getOutputStream().close();
      server.waitFor();
    }
    List<String> records =
        cellar(args, "scan", "numbers", "--json")
            .inputReader()
            .lines()
            .map(line -> line.replaceAll(".*(record-\\d+)/.*", "$1"))
            .toList();
    long distinct = records.stream().distinct().count();
    System.out.printf(
        "%d rows, %d missing, %d duplicated%n",
        records.size(), RECORDS - distinct, records.size() - distinct);
    if (records.size() != RECORDS || distinct != RECORDS) {
      System.exit(1);
    }
    System.out.println("Every record arrived exactly once.");
  }

  private static void stream(String url) throws Exception {
    Configuration config =
        Configuration.fromMap(
            Map.of(
                "execution.checkpointing.interval",
                "300 ms",
                "parallelism.default",
                "2",
                "restart-strategy.type",
                "fixed-delay",
                "restart-strategy.fixed-delay.attempts",
                "1"));
    StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(config);
    CellarSink<Long> sink =
        CellarSink.<Long>builder()
            .setUrl(url)
            .setTable("numbers", "d")
            .setLabelPrefix("example")
            // Small loads, so that the killed task has rows on the server.
            .setFlushBytes(4096)
            // A random key makes a record that is written twice show as two rows.
            .setSerializer((n, out) ->
                out.row("record-" + n + "/" + UUID.randomUUID()).put("d", "n", Values.of(n)))
            .build();
    DataGeneratorSource<Long> numbers =
        new DataGeneratorSource<>(
            n -> n, RECORDS, RateLimiterStrategy.perCheckpoint(2000), Types.LONG);
    env.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers")
        .map(new KillOnce())
        .sinkTo(sink);
    env.execute("exactly once");
  }

  private static Process cellar(String[] args, String... command) throws IOException {
    List<String> line = new ArrayList<>(List.of("node", args[0], "--data", args[1]));
    line.addAll(List.of(command));
    return new ProcessBuilder(line).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private static final class KillOnce extends RichMapFunction<Long, Long> {
    private static final long serialVersionUID = 1L;

    @Override
    public Long map(Long n) {
      if (n == 2500 && getRuntimeContext().getTaskInfo().getAttemptNumber() == 0) {
        System.out.println(
            "Killing the task at record " + n + "; Flink restarts it from its last checkpoint.");
        throw new IllegalStateException("killed");
      }
      return n;
    }
  }
}
