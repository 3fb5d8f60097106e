package io.cellardb.flink;

import static io.cellardb.testing.TestServer.FIRST;
import static io.cellardb.testing.TestServer.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.client.Values;
import io.cellardb.client.WriteMode;
import io.cellardb.testing.FaultProxy;
import io.cellardb.testing.FaultProxy.Fault;
import io.cellardb.testing.Jobs;
import io.cellardb.testing.Probe;
import io.cellardb.testing.Probe.Failure;
import io.cellardb.testing.ScriptedStore;
import io.cellardb.testing.TestServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Failures of tasks and servers: each record arrives once, not early, and nothing is left over. */
class ExactlyOnceTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private final String table = TestServer.newTable();
  @TempDir private Path checkpoints;

  @ParameterizedTest
  @EnumSource(names = {"BETWEEN_CHECKPOINTS", "WITHIN_CHECKPOINT"})
  void taskFails(Failure failure) throws Exception {
    assertThat(run(Jobs.checkpointing(1), 2, failure, sink(FIRST.url())).hasFailed()).isTrue();
    assertEachRecordOnce();
  }

  @ParameterizedTest
  @CsvSource({
    "commit,FAIL_BEFORE",
    "commit,FAIL_AFTER",
    "prepare,KILL_BEFORE",
    "prepare,KILL_AFTER",
    "commit,KILL_AFTER"
  })
  void serverFails(String operation, Fault fault) throws Exception {
    try (FaultProxy proxy = new FaultProxy(FIRST).inject(operation, 5, fault)) {
      run(Jobs.checkpointing(4), 2, Failure.NONE, sink(TestServer.url("", proxy.host())));
      assertThat(proxy.pendingFaults()).isEmpty();
    }
    assertEachRecordOnce();
  }

  @Test
  void lostAnswersNeedNoRestart() throws Exception {
    try (FaultProxy proxy = new FaultProxy(FIRST)) {
      List.of("join", "takeover", "begin", "load", "prepare", "commit")
          .forEach(operation -> proxy.inject(operation, 2, Fault.LOSE_ANSWER));
      run(
          Jobs.checkpointing(0),
          2,
          Failure.NONE,
          sink(TestServer.url("&compression=gzip", proxy.host())));
      assertThat(proxy.pendingFaults()).isEmpty();
    }
    assertEachRecordOnce();
  }

  @Test
  void rescalesUpAndDownWithPreparedTransactionsLeft() throws Exception {
    for (int parallelism : new int[] {2, 4}) {
      assertThatThrownBy(
              () -> run(resuming(), parallelism, Failure.WITHIN_CHECKPOINT, sink(FIRST.url())))
          .hasStackTraceContaining("injected failure");
      assertThat(FIRST.labels("PREPARED", table)).isNotEmpty();
    }
    run(resuming(), 1, Failure.NONE, sink(FIRST.url()));
    assertEachRecordOnce();
  }

  @Test
  void indexesEqualAScanAfterKillsAndARescale() throws Exception {
    FIRST.declare(table);
    assertThatThrownBy(() -> run(resuming(), 2, Failure.WITHIN_CHECKPOINT, orders(FIRST.url())))
        .hasStackTraceContaining("injected failure");
    assertThat(FIRST.labels("PREPARED", table)).isNotEmpty();
    try (FaultProxy proxy = new FaultProxy(FIRST)) {
      proxy.inject("prepare", 4, Fault.KILL_AFTER).inject("commit", 9, Fault.KILL_BEFORE);
      Configuration config = resuming();
      config.setString("restart-strategy.fixed-delay.attempts", "8");
      run(config, 3, Failure.NONE, orders(TestServer.url("", proxy.host())));
      assertThat(proxy.pendingFaults()).isEmpty();
    }
    Map<String, List<String>> records = FIRST.records(table);
    List<String> scan = records.get("scan");
    assertThat(Jobs.recordsOf(scan.stream().filter(one -> !one.startsWith("hot")).toList()))
        .isEqualTo(Jobs.ALL_RECORDS);
    assertThat(scan).hasSizeGreaterThan(Jobs.RECORDS);
    assertThat(records.get("byStatus")).containsExactlyInAnyOrderElementsOf(scan);
    assertThat(records.get("byOwner")).containsExactlyInAnyOrderElementsOf(scan);
    assertThat(FIRST.labels("PREPARED", table)).isEmpty();
  }

  /** Writes a row for each record, and updates or deletes one of a few that all subtasks share. */
  private CellarSinkBuilder<String> orders(String url) {
    return sink(url)
        .setSerializer((key, out) -> {
          int n = Integer.parseInt(key.split("/")[0]);
          for (String row : List.of(key, "hot" + n % 41)) {
            out.row(row)
                .put("d", "status", Values.of(n % 3 == 0 ? "paid" : "open"))
                .put("d", "owner", Values.of("u" + n % 7))
                .put("d", "total", Values.of(n));
          }
          if (n % 5 == 0) {
            out.row("hot" + n % 37).delete();
          }
        });
  }

  @Test
  void startsAgainAfterItsLabelsHaveExpired() throws Exception {
    TestServer server = TestServer.over(ScriptedStore.newFolder());
    try {
      server.declare(table);
      String url = server.url();
      assertThatThrownBy(() -> run(resuming(), 1, Failure.BETWEEN_CHECKPOINTS, sink(url)))
          .hasStackTraceContaining("injected failure");
      assertThat(server.rest()).isPositive();
      run(resuming(), 1, Failure.NONE, sink(url));
      assertThat(Jobs.recordsOf(server.scan(table).keySet())).isEqualTo(Jobs.ALL_RECORDS);
      assertThatThrownBy(() -> run(Jobs.checkpointing(0), 1, Failure.NONE, sink(url)))
          .hasStackTraceContaining("would be written twice");
      server.rest();
      run(Jobs.checkpointing(0), 1, Failure.NONE, sink(url));
      assertThat(server.scan(table)).hasSize(2 * Jobs.RECORDS);
    } finally {
      server.kill();
    }
  }

  @Test
  void aRolledBackCheckpointIsRefusedAfterItsLabelHasExpired() throws Exception {
    TestServer server = TestServer.over(ScriptedStore.newFolder());
    try (FaultProxy proxy = new FaultProxy(server).inject("commit", 3, Fault.FAIL_BEFORE)) {
      server.declare(table);
      assertThatThrownBy(
              () -> run(resuming(), 1, Failure.NONE, sink(TestServer.url("", proxy.host()))))
          .hasStackTraceContaining("`cellar txn commit ");
      String label = server.labels("PREPARED", table).get(0);
      server.api().post("/api/transaction/rollback", Map.of("label", label));
      assertThat(server.rest()).isPositive();
      assertThatThrownBy(() -> run(resuming(), 1, Failure.NONE, sink(server.url())))
          .hasStackTraceContaining("Cannot commit transaction " + label);
    } finally {
      server.kill();
    }
  }

  @ParameterizedTest
  @CsvSource({"random", "round_robin", "hash"})
  void spreadsOverServers(String mode) throws Exception {
    String url = TestServer.url("&write_mode=" + mode, FIRST.host(), SECOND.host());
    run(Jobs.checkpointing(1), 3, Failure.WITHIN_CHECKPOINT, sink(url).setAppendOnly(true));
    assertEachRecordOnce();
    assertThat(FIRST.scan(table)).isNotEmpty();
    assertThat(SECOND.scan(table)).isNotEmpty();
    if (mode.equals("hash")) {
      assertThat(FIRST.scan(table).keySet())
          .allMatch(key -> WriteMode.shardOf(Values.of(key), 2) == 0);
    }
  }

  @Test
  void aLostTransactionFailsTheJobUntilItIsSkipped() throws Exception {
    try (FaultProxy proxy = new FaultProxy(FIRST).inject("commit", 3, Fault.FAIL_BEFORE)) {
      assertThatThrownBy(
              () -> run(resuming(), 1, Failure.NONE, sink(TestServer.url("", proxy.host()))))
          .hasStackTraceContaining("`cellar txn commit " + table + "-0-");
    }
    String label = FIRST.labels("PREPARED", table).get(0);
    int lost =
        FIRST
            .api()
            .post("/api/transaction/rollback", Map.of("label", label))
            .get("cells")
            .getAsInt();
    assertThatThrownBy(() -> run(resuming(), 1, Failure.NONE, sink(FIRST.url())))
        .hasStackTraceContaining("`cellar txn show " + label);
    run(resuming(), 1, Failure.NONE, sink(FIRST.url()).setSkippedLabels(List.of(label)));
    assertThat(Jobs.recordsOf(FIRST.scan(table).keySet()))
        .doesNotHaveDuplicates()
        .hasSize(Jobs.RECORDS - lost);
  }

  @Test
  void refusesToGoBackPastItsOwnOutput() throws Exception {
    assertThatThrownBy(() -> run(resuming(), 2, Failure.BETWEEN_CHECKPOINTS, sink(FIRST.url())))
        .hasStackTraceContaining("injected failure");
    Configuration earlier = resuming();
    run(earlier, 2, Failure.NONE, sink(FIRST.url()));
    for (Configuration start : List.of(earlier, Jobs.checkpointing(1000))) {
      assertThatThrownBy(() -> run(start, 2, Failure.NONE, sink(FIRST.url())))
          .hasStackTraceContaining("would be written twice");
    }
    assertEachRecordOnce();
    run(earlier, 2, Failure.NONE, sink(FIRST.url()).setAllowReplay(true));
    assertThat(FIRST.scan(table)).hasSizeGreaterThan(Jobs.RECORDS);
  }

  @Test
  void atLeastOnceLosesNothingWhenTheServerIsKilled() throws Exception {
    try (FaultProxy proxy = new FaultProxy(FIRST).inject("commit", 5, Fault.KILL_BEFORE)) {
      Probe probe = new Probe(table, Failure.NONE);
      execute(
          Jobs.rowKeys(Jobs.checkpointing(4), 2, probe),
          sink(TestServer.url("", proxy.host()))
              .setDeliveryGuarantee(DeliveryGuarantee.AT_LEAST_ONCE));
      assertThat(proxy.pendingFaults()).isEmpty();
      // This also shows that the probe can see such rows.
      assertThat(probe.sawRowsEarly()).isTrue();
    }
    assertThat(Jobs.recordsOf(FIRST.scan(table).keySet()).stream().distinct())
        .isEqualTo(Jobs.ALL_RECORDS);
  }

  @Test
  void badSettingsAreRefusedAtTheStart() {
    assertRefused(sink(FIRST.url()).setTable("missing"), "TABLE_NOT_FOUND");
    assertRefused(sink(FIRST.url()).setTable(table, "x"), "no column family 'x'");
    assertRefused(sink("cellar://" + FIRST.host()), "UNAUTHORIZED");
    assertRefused(
        sink(FIRST.url()).setTransactionTimeout(Duration.ofSeconds(59)),
        "longer than the checkpoint interval");
    assertRefused(sink(TestServer.url("", FIRST.host(), SECOND.host())), "write_mode=hash");
  }

  private void assertRefused(CellarSinkBuilder<String> sink, String reason) {
    Configuration config = Jobs.checkpointing(Integer.MAX_VALUE);
    config.setString("execution.checkpointing.interval", "1 min");
    assertThatThrownBy(() -> run(config, 1, Failure.NONE, sink)).hasStackTraceContaining(reason);
  }

  private CellarSinkBuilder<String> sink(String url) {
    return CellarSink.<String>builder()
        .setUrl(url)
        .setTable(table, "d")
        .setLabelPrefix(table)
        .setFlushBytes(3000)
        .setSerializer((key, out) -> out.row(key).put("d", "q", Values.of(1)));
  }

  private Probe run(
      Configuration config, int parallelism, Failure failure, CellarSinkBuilder<String> sink)
      throws Exception {
    Probe probe = new Probe(table, failure);
    try {
      execute(Jobs.rowKeys(config, parallelism, probe), sink);
    } finally {
      assertThat(probe.sawRowsEarly()).as("rows visible before their checkpoint").isFalse();
    }
    return probe;
  }

  private static void execute(DataStream<String> keys, CellarSinkBuilder<String> sink)
      throws Exception {
    keys.sinkTo(sink.build()).uid("sink");
    keys.getExecutionEnvironment().execute();
  }

  /** Configures a job that is not restarted, and begins at the latest retained checkpoint. */
  private Configuration resuming() throws IOException {
    Configuration config = Jobs.checkpointing(0);
    config.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
    config.setString(
        "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    try (Stream<Path> files = Files.walk(checkpoints)) {
      files
          .filter(file -> file.endsWith("_metadata"))
          .map(Path::getParent)
          .max(
              Comparator.comparing(
                  folder -> Long.valueOf(folder.getFileName().toString().substring(4))))
          .ifPresent(folder ->
              config.setString("execution.state-recovery.path", folder.toUri().toString()));
    }
    return config;
  }

  private void assertEachRecordOnce() throws IOException {
    List<String> keys = new ArrayList<>();
    for (TestServer server : List.of(FIRST, SECOND)) {
      keys.addAll(server.scan(table).keySet());
      assertThat(server.labels("PREPARED", table)).isEmpty();
      assertThat(server.labels("OPEN", table)).isEmpty();
    }
    assertThat(Jobs.recordsOf(keys)).isEqualTo(Jobs.ALL_RECORDS);
  }
}
