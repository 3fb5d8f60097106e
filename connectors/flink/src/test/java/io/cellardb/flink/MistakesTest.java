package io.cellardb.flink;

import static io.cellardb.testing.TestServer.FIRST;
import static org.apache.flink.runtime.testutils.CommonTestUtils.waitForAllTaskRunning;
import static org.apache.flink.runtime.testutils.CommonTestUtils.waitUntilCondition;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.client.Values;
import io.cellardb.testing.Jobs;
import io.cellardb.testing.TestServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.LongStream;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.test.junit5.InjectMiniCluster;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An operator's mistakes: each is refused or harmless, and no row is lost or written twice. */
class MistakesTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private final String table = TestServer.newTable();
  @TempDir private Path savepoints;
  private MiniCluster cluster;

  @BeforeEach
  void keepCluster(@InjectMiniCluster MiniCluster injected) {
    cluster = injected;
  }

  @Test
  void aRefusedStartLeavesTheLatestSavepointWhole() throws Exception {
    String old = stop(running(null, 1, sink()));
    JobClient second = running(old, 2, sink());
    checkpoint(second, 2);
    String latest = savepoint(second, 2);
    second.cancel().get();
    List<String> held = FIRST.labels("PREPARED", table);
    assertThat(held).hasSize(2);
    for (String mistake : new String[] {null, old}) {
      assertFails(submit(Jobs.onRequest(1000, mistake), 3, sink()), "written twice");
    }
    assertFails(submit(Jobs.onRequest(0, latest), 2, sink().setTable(table, "x")), "family 'x'");
    assertThat(FIRST.labels("PREPARED", table)).isEqualTo(held);
    stop(running(latest, 3, sink()));
    assertEachRecordOnce();
  }

  @Test
  void aCopyThatWritesAnotherTableLeavesTheOriginalAlone() throws Exception {
    JobClient original = running(null, 1, sink());
    checkpoint(original, 1);
    String savepoint = savepoint(original, 1);
    List<String> held = FIRST.labels("PREPARED", table);
    String other = TestServer.newTable();
    JobClient copy = running(savepoint, 2, sink().setTable(other));
    waitUntilCondition(() -> FIRST.labels("OPEN", table).size() == 3);
    stop(copy);
    assertThat(FIRST.scan(other)).isNotEmpty();
    assertThat(FIRST.labels("PREPARED", table)).isEqualTo(held).hasSize(1);
    stop(original);
    assertEachRecordOnce();
  }

  @Test
  void aJobThatWasTakenOverEnds() throws Exception {
    JobClient original = submit(Jobs.onRequest(1000, null), 1, sink());
    JobClient successor = running(savepoint(original, 1), 1, sink());
    checkpoint(successor, 2);
    assertFails(original, "has taken over");
    stop(successor);
    assertEachRecordOnce();
  }

  @Test
  void aSavepointIsRestoredOnceWithoutAPrefix() throws Exception {
    String savepoint = stop(running(null, 1, unnamedSink()));
    int before = FIRST.scan(table).size();
    JobClient second = running(savepoint, 1, unnamedSink());
    waitUntilCondition(() -> {
      cluster.triggerCheckpoint(second.getJobID()).get();
      return FIRST.scan(table).size() > before;
    });
    stop(second);
    assertFails(submit(Jobs.onRequest(1000, savepoint), 2, unnamedSink()), "written twice");
    assertEachRecordOnce();
  }

  @Test
  void anIdleSubtaskDoesNotRefuseTheLatestSavepoint() throws Exception {
    JobClient first = running(null, 2, sink());
    for (int i = 0; i < 3; i++) {
      checkpoint(first, 2);
    }
    stop(first);
    CellarSinkBuilder<Long> idle = sink().setSerializer((record, out) -> {});
    String savepoint = stop(running(null, 2, idle.setAllowReplay(true)));
    stop(running(savepoint, 2, sink()));
  }

  @Test
  void aSwitchToAtLeastOnceSettlesTheSavepoint() throws Exception {
    JobClient first = running(null, 1, sink());
    String savepoint = savepoint(first, 1);
    savepoint(first, 1);
    first.cancel().get();
    stop(running(savepoint, 2, sink().setDeliveryGuarantee(DeliveryGuarantee.AT_LEAST_ONCE)));
    assertEachRecordOnce();
  }

  @ParameterizedTest
  @EnumSource(names = {"STREAMING", "BATCH"})
  void twoSinksShareAPrefixInAJobWithoutCheckpoints(RuntimeExecutionMode mode) throws Exception {
    var env = StreamExecutionEnvironment.getExecutionEnvironment().setRuntimeMode(mode);
    env.setParallelism(2);
    CellarSink<Long> shared = sink().build();
    env.fromSequence(0, 99).sinkTo(shared);
    env.fromSequence(100, 199).sinkTo(shared);
    env.execute("two sinks");
    assertEachRecordOnce();
    assertThat(FIRST.scan(table)).hasSize(200);
    var listed = FIRST.api().get("/api/transaction/list", Map.of("prefix", table));
    int rows = 0;
    for (var transaction : listed.getAsJsonArray("transactions")) {
      assertThat(transaction.getAsJsonObject().get("job").getAsString()).isEqualTo("two sinks");
      rows += transaction.getAsJsonObject().get("rows").getAsInt();
    }
    assertThat(rows).isEqualTo(200);
  }

  @Test
  void aJobFailsWhenItsOpenTransactionTimesOut() throws Exception {
    CellarSinkBuilder<Long> sink = sink().setTransactionTimeout(Duration.ofSeconds(2));
    assertFails(submit(new Configuration(), 1, sink), "within sink.transaction-timeout");
  }

  @Test
  void aJobFailsWhenItsPreparedTransactionTimesOut() throws Exception {
    JobClient job =
        submit(new Configuration(), 1, sink().setPreparedTimeout(Duration.ofSeconds(1)));
    savepoint(job, 1);
    assertFails(job, "within sink.prepared-timeout");
  }

  @Test
  void anOversizedCellIsNamedByItsRow() throws Exception {
    CellarSinkBuilder<Long> sink =
        sink().setSerializer((n, out) -> out.row("huge" + n).put("d", "q", new byte[11 << 20]));
    assertFails(submit(new Configuration(), 1, sink), "d:q of row huge0");
  }

  @Test
  void aJarOnTheWrongLineSaysSo() {
    FlinkLine.check("2", "2.3");
    assertThatThrownBy(() -> FlinkLine.check("1.20", "2.0")).hasMessageContaining("cellar-2.jar");
    assertThatThrownBy(() -> FlinkLine.check("2", "1.20")).hasMessageContaining("cellar-1.20.jar");
  }

  private CellarSinkBuilder<Long> sink() {
    return unnamedSink().setLabelPrefix(table);
  }

  /** Each write has a row of its own, so that a duplicate shows. */
  private CellarSinkBuilder<Long> unnamedSink() {
    return CellarSink.<Long>builder()
        .setUrl(FIRST.url())
        .setTable(table, "d")
        .setSerializer((n, out) ->
            out.row(n + "/" + UUID.randomUUID())
                .put("d", "q", Values.of(1))
                .put("e", "q", Values.of(2)));
  }

  /** Submits an endless job, whose source counts from 0. */
  private static JobClient submit(
      Configuration config, int parallelism, CellarSinkBuilder<Long> sink) throws Exception {
    StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(config);
    DataGeneratorSource<Long> source =
        new DataGeneratorSource<>(
            n -> n, Long.MAX_VALUE, RateLimiterStrategy.perSecond(50), Types.LONG);
    DataStream<Long> numbers =
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "n").uid("n").setParallelism(1);
    numbers.rebalance().sinkTo(sink.build()).uid("sink").setParallelism(parallelism);
    return env.executeAsync();
  }

  private JobClient running(String savepoint, int parallelism, CellarSinkBuilder<Long> sink)
      throws Exception {
    JobClient job = submit(Jobs.onRequest(0, savepoint), parallelism, sink);
    waitForAllTaskRunning(cluster, job.getJobID(), false);
    return job;
  }

  private void awaitOpen(JobClient job, int transactions) throws Exception {
    waitForAllTaskRunning(cluster, job.getJobID(), false);
    waitUntilCondition(() -> FIRST.labels("OPEN", table).size() >= transactions);
  }

  /** Commits a checkpoint, once this many transactions are open. */
  private void checkpoint(JobClient job, int open) throws Exception {
    awaitOpen(job, open);
    cluster.triggerCheckpoint(job.getJobID()).get();
    waitUntilCondition(() -> FIRST.labels("PREPARED", table).isEmpty());
  }

  /** Takes a savepoint, whose transactions stay prepared, once this many are open. */
  private String savepoint(JobClient job, int open) throws Exception {
    awaitOpen(job, open);
    return job.triggerSavepoint(savepoints.toUri().toString(), SavepointFormatType.CANONICAL).get();
  }

  private String stop(JobClient job) throws Exception {
    return job.stopWithSavepoint(
            false, savepoints.toUri().toString(), SavepointFormatType.CANONICAL)
        .get();
  }

  private static void assertFails(JobClient job, String reason) {
    assertThatThrownBy(() -> job.getJobExecutionResult().get()).hasStackTraceContaining(reason);
  }

  private void assertEachRecordOnce() throws Exception {
    List<Long> records = Jobs.recordsOf(FIRST.scan(table).keySet());
    assertThat(records)
        .isNotEmpty()
        .isEqualTo(LongStream.range(0, records.size()).boxed().toList());
    assertThat(FIRST.labels("PREPARED", table)).isEmpty();
  }
}
