package io.cellardb.testing;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.runtime.testutils.MiniClusterResourceConfiguration;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.test.junit5.MiniClusterExtension;

/** The cluster, configuration and source of the failure tests. */
public final class Jobs {
  public static final int RECORDS = 2000;
  public static final List<Long> ALL_RECORDS = LongStream.range(0, RECORDS).boxed().toList();

  private Jobs() {}

  public static MiniClusterExtension cluster() {
    return new MiniClusterExtension(
        new MiniClusterResourceConfiguration.Builder().setNumberSlotsPerTaskManager(4).build());
  }

  public static Configuration checkpointing(int restarts) {
    return Configuration.fromMap(
        Map.of(
            "execution.checkpointing.interval", "100 ms",
            "restart-strategy.type", "fixed-delay",
            "restart-strategy.fixed-delay.attempts", String.valueOf(restarts),
            "restart-strategy.fixed-delay.delay", "10 ms"));
  }

  /** Configures a job that takes checkpoints only on request, from a savepoint unless null. */
  public static Configuration onRequest(int restarts, String savepoint) {
    Configuration config = checkpointing(restarts);
    config.setString("execution.checkpointing.interval", "30 min");
    config.setString("execution.checkpointing.min-pause", "30 min");
    if (savepoint != null) {
      config.setString("execution.state-recovery.path", savepoint);
    }
    return config;
  }

  /**
   * Returns a new row key for each record and attempt, so that a duplicate is a row of its own. The
   * records take ten checkpoints, however fast the machine is.
   */
  public static DataStream<String> rowKeys(Configuration config, int parallelism, Probe probe) {
    StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(config);
    env.setParallelism(parallelism);
    DataGeneratorSource<Long> source =
        new DataGeneratorSource<>(
            n -> n, RECORDS, RateLimiterStrategy.perCheckpoint(RECORDS / 10), Types.LONG);
    return env.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers")
        .uid("numbers")
        .setParallelism(2)
        .map(probe)
        .uid("probe");
  }

  /** Returns the records behind row keys, sorted. */
  public static List<Long> recordsOf(Collection<String> rowKeys) {
    return rowKeys.stream().map(key -> Long.valueOf(key.split("/")[0])).sorted().toList();
  }
}
