package io.cellardb.flink.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.client.Values;
import io.cellardb.testing.Jobs;
import io.cellardb.testing.ScriptedStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.apache.flink.util.CloseableIterator;
import org.apache.flink.util.FileUtils;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** The DataStream source under crashes and an operator's actions. */
class SourceFailureTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  /** With values of this size a region has several pages. */
  private static final int ROWS = 12_000;

  private static final int VALUE_SIZE = 2000;
  private static final String REMEDY = "Start the job without its state";

  /** The records of all jobs of a test, as {@code +I key value}. */
  private static final Queue<String> SEEN = new ConcurrentLinkedQueue<>();

  private static final AtomicBoolean IS_SLOW = new AtomicBoolean();
  private static final AtomicBoolean MUST_FAIL = new AtomicBoolean();

  private final ScriptedStore store = new ScriptedStore(ScriptedStore.FED, Map.of());
  private final String table = store.newTable();
  private final List<JobClient> jobs = new ArrayList<>();

  private StreamExecutionEnvironment env;
  private int restarts = Integer.MAX_VALUE;

  @TempDir private Path savepoints;

  @BeforeEach
  void fill() {
    SEEN.clear();
    IS_SLOW.set(true);
    write("old", 1);
  }

  @AfterEach
  void stop() throws Exception {
    for (JobClient job : jobs) {
      if (!job.getJobStatus().get().isTerminalState()) {
        job.cancel().get();
      }
    }
    store.close();
    FileUtils.deleteDirectory(store.folder().toFile());
  }

  @Test
  void aSnapshotIsOneStateThroughATruncationAndCrashes() throws Exception {
    try (CloseableIterator<String> records = stream(ScanMode.BOUNDED, 2, null).collectAsync()) {
      JobClient job = submit();
      until(() -> SEEN.size() > 600);
      write("new", 3);
      store.run("await db.admin.truncateTable('%s')", table);
      forgetHistory();
      store.restart();
      MUST_FAIL.set(true);
      until(() -> !MUST_FAIL.get());
      IS_SLOW.set(false);
      List<String> all = new ArrayList<>();
      records.forEachRemaining(all::add);
      assertThat(replay(all)).isEqualTo(expected("old"));
      job.getJobExecutionResult().get();
    }
    // Checkpoints name the pin, so it stays for its lease.
    assertThat(store.pinCount()).isOne();
  }

  @Test
  void changesFollowTheSnapshotThroughSavepointsAndCrashes() throws Exception {
    String savepoint = stopInSnapshot(ScanMode.CDC);
    write("first", 2);
    store.run("await db.admin.split('%s', '5')", table);
    forgetHistory();
    IS_SLOW.set(false);
    stream(ScanMode.CDC, 3, savepoint, b -> b.setPinLease(Duration.ofSeconds(4)))
        .sinkTo(new DiscardingSink<>());
    JobClient job = submit();
    until(() -> SEEN.size() >= 2 * ROWS && store.pinCount() == 0);

    // The savepoint falls within one large commit.
    IS_SLOW.set(true);
    write("second", 1);
    until(() -> SEEN.size() > 2 * ROWS);
    savepoint = stopWithSavepoint(job);
    assertThat(SEEN.size()).isLessThan(4 * ROWS);
    store.run("await db.table('%s').delete('0')", table);
    forgetHistory();
    IS_SLOW.set(false);
    start(ScanMode.CDC, 2, savepoint);
    until(() -> SEEN.size() > 4 * ROWS);

    store.restart();
    store.run("await db.table('%s').put('0', { 'd:q': 'second' })", table);
    until(() -> SEEN.size() > 4 * ROWS + 1);
    assertThat(replay(SEEN)).isEqualTo(expected("second"));
  }

  @Test
  void aSnapshotThatIsGoneFailsWithTheRemedy() throws Exception {
    restarts = 0;
    UnaryOperator<CellarSourceBuilder<String>> brief = b -> b.setPinLease(Duration.ofSeconds(4));
    stream(ScanMode.BOUNDED, 2, null, brief).sinkTo(new DiscardingSink<>());
    JobClient job = submit();
    until(() -> SEEN.size() > 300);
    String savepoint = stopWithSavepoint(job);
    until(() -> store.pinCount() == 0);
    write("new", 1);
    forgetHistory();
    assertFails(start(ScanMode.BOUNDED, 2, savepoint), "PIN_NOT_FOUND", "scan.pin-lease");
  }

  @Test
  void aGapAndAnotherStoreFailWithTheRemedy() throws Exception {
    restarts = 0;
    Path original = store.folder();
    Path copy = ScriptedStore.newFolder().resolve("copy");
    Path restored = copy.resolveSibling("restored");
    store.run(
        "await db.backups.create('%1$s'); await cellar.restoreBackup(cellar.realEnv(), '%1$s', '%2$s')",
        copy.resolveSibling("backups"), restored);
    store.close();
    FileUtils.copy(pathOf(original), pathOf(copy), false);
    Files.deleteIfExists(copy.resolve("LOCK"));
    store.start(original);

    IS_SLOW.set(false);
    JobClient job = start(ScanMode.CDC, 2, null);
    until(() -> SEEN.size() == ROWS);
    store.run("await db.admin.truncateTable('%s')", store.newTable());
    store.run("await db.table('%s').put('new', { 'd:q': '' })", table);
    until(() -> SEEN.size() == ROWS + 1);
    String savepoint = savepointOf(job);
    store.run("await db.admin.truncateTable('%s')", table);
    assertFails(job, "FEED_GAP", REMEDY);
    assertThatThrownBy(() -> start(ScanMode.BOUNDED, 2, savepoint).getJobExecutionResult().get())
        .hasStackTraceContaining("Cannot restore a Cellar source");

    store.close();
    store.start(copy);
    assertFails(start(ScanMode.CDC, 2, savepoint), "older copy", REMEDY);
    store.close();
    store.start(restored);
    assertFails(start(ScanMode.CDC, 2, savepoint), "WRONG_SERVER", REMEDY);
    FileUtils.deleteDirectory(original.toFile());
    store.close();
    FileUtils.deleteDirectory(copy.getParent().toFile());
  }

  @Test
  void changesNeedNoCheckpointsAndKeepToTheirRanges() throws Exception {
    IS_SLOW.set(false);
    env = StreamExecutionEnvironment.getExecutionEnvironment().setParallelism(3);
    List<KeyRange> ranges = List.of(KeyRange.prefix(Values.of("999")));
    source(ScanMode.CDC, builder -> builder.setKeyRanges(ranges)).sinkTo(new DiscardingSink<>());
    submit();
    until(() -> SEEN.size() == 11);
    store.run("for (const k of ['998', '9990']) await db.table('%s').delete(k)", table);
    until(() -> SEEN.size() > 11 && store.pinCount() == 0);
    assertThat(replay(SEEN)).hasSize(10).doesNotContainKey("9990");
  }

  @Test
  void aJobOutlastsAServerOnTheWrongFolder() throws Exception {
    IS_SLOW.set(false);
    List<KeyRange> ranges = List.of(KeyRange.prefix(Values.of("9999")));
    stream(ScanMode.CDC, 2, null, b -> b.setKeyRanges(ranges)).sinkTo(new DiscardingSink<>());
    JobClient first = submit();
    until(() -> SEEN.size() == 1);
    String savepoint = stopWithSavepoint(first);
    store.run("await db.table('%s').delete('9999')", table);
    Path original = store.folder();
    store.close();
    store.start(savepoints.resolve("empty"));
    stream(ScanMode.CDC, 2, savepoint, b -> b.setKeyRanges(ranges)).sinkTo(new DiscardingSink<>());
    env.configure(
        Configuration.fromMap(
            Map.of(
                "restart-strategy.type",
                "fixed-delay",
                "restart-strategy.fixed-delay.attempts",
                "1000",
                "restart-strategy.fixed-delay.delay",
                "1 s")));
    JobClient job = submit();
    until(() -> List.of(JobStatus.RESTARTING, JobStatus.FAILED).contains(job.getJobStatus().get()));
    store.close();
    store.start(original);
    until(() -> SEEN.size() > 1 || job.getJobStatus().get().isTerminalState());
    assertThat(SEEN).containsExactly("+I 9999 old", "-D 9999 old");
  }

  /** Overwrites each n-th row in one transaction. */
  private void write(String value, int n) {
    store.run(
        """
        const txn = db.transaction({ label: '%1$s' });
        await txn.begin();
        const values = { 'd:q': '%1$s'.padEnd(%2$d) };
        await txn.load(Array.from({ length: %3$d }, (_, i) => ({ table: '%4$s', put: `${i * %5$d}`, values })));
        await txn.prepare();
        await txn.commit();
        """,
        value, VALUE_SIZE, ROWS / n, table, n);
  }

  private void forgetHistory() {
    store.run(
        "await db.admin.flush(); await db.admin.compact('%s', { major: true });"
            + " await db.engine.background.history.run()",
        table);
  }

  private static Map<String, String> expected(String value) {
    Map<String, String> rows = new HashMap<>();
    IntStream.range(0, ROWS).forEach(i -> rows.put(String.valueOf(i), value));
    return rows;
  }

  /** Applies a changelog, which must add only absent rows and retract only present ones. */
  private static Map<String, String> replay(Iterable<String> records) {
    Map<String, String> rows = new HashMap<>();
    for (String record : records) {
      String[] words = record.split(" ", -1);
      if (words[0].startsWith("+")) {
        assertThat(rows.put(words[1], words[2])).as(record).isNull();
      } else {
        assertThat(rows.remove(words[1])).as(record).isEqualTo(words[2]);
      }
    }
    return rows;
  }

  private DataStream<String> stream(ScanMode mode, int parallelism, String savepoint) {
    return stream(mode, parallelism, savepoint, builder -> builder);
  }

  private DataStream<String> stream(
      ScanMode mode,
      int parallelism,
      String savepoint,
      UnaryOperator<CellarSourceBuilder<String>> more) {
    Configuration config = Jobs.checkpointing(restarts);
    if (savepoint != null) {
      config.setString("execution.state-recovery.path", savepoint);
    }
    env = StreamExecutionEnvironment.getExecutionEnvironment(config).setParallelism(parallelism);
    return source(mode, more);
  }

  private DataStream<String> source(
      ScanMode mode, UnaryOperator<CellarSourceBuilder<String>> more) {
    CellarSourceBuilder<String> builder =
        CellarSource.<String>builder()
            .setUrl(store.url())
            .setTable(table, "d")
            .setScanMode(mode)
            .setJobConfiguration(env.getConfiguration())
            .setDeserializer(Types.STRING, SourceFailureTest::describe);
    return env.fromSource(more.apply(builder).build(), WatermarkStrategy.noWatermarks(), "cellar")
        .uid("cellar")
        .map(new Recorder());
  }

  private static String describe(CellarRow row) {
    String value = new String(row.value("d", "q"), UTF_8).strip();
    return row.kind().shortString() + " " + new String(row.key(), UTF_8) + " " + value;
  }

  private static final class Recorder implements MapFunction<String, String> {
    private static final long serialVersionUID = 1L;

    @Override
    public String map(String record) throws InterruptedException {
      if (MUST_FAIL.getAndSet(false)) {
        throw new IllegalStateException("a planned failure");
      }
      if (IS_SLOW.get()) {
        Thread.sleep(record.startsWith("+I") ? 10 : 1);
      }
      SEEN.add(record);
      return record;
    }
  }

  private JobClient submit() throws Exception {
    JobClient job = env.executeAsync();
    jobs.add(job);
    return job;
  }

  private JobClient start(ScanMode mode, int parallelism, String savepoint) throws Exception {
    stream(mode, parallelism, savepoint).sinkTo(new DiscardingSink<>());
    return submit();
  }

  private String stopInSnapshot(ScanMode mode) throws Exception {
    JobClient job = start(mode, 2, null);
    until(() -> SEEN.size() > 600);
    String savepoint = stopWithSavepoint(job);
    assertThat(SEEN.size()).isLessThan(ROWS);
    return savepoint;
  }

  private String stopWithSavepoint(JobClient job) throws Exception {
    String folder = savepoints.toUri().toString();
    String path = job.stopWithSavepoint(false, folder, SavepointFormatType.CANONICAL).get();
    job.getJobExecutionResult().get();
    return path;
  }

  private String savepointOf(JobClient job) throws Exception {
    return job.triggerSavepoint(savepoints.toUri().toString(), SavepointFormatType.CANONICAL).get();
  }

  private static org.apache.flink.core.fs.Path pathOf(Path path) {
    return new org.apache.flink.core.fs.Path(path.toUri());
  }

  private static void assertFails(JobClient job, String... parts) {
    assertThatThrownBy(() -> job.getJobExecutionResult().get())
        .rootCause()
        .hasMessageContainingAll(parts);
  }

  private static void until(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      Thread.sleep(20);
    }
  }
}
