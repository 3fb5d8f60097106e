package io.cellardb.flink.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.ScriptedStore;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.SourceEvent;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.testutils.source.reader.TestingReaderContext;
import org.apache.flink.connector.testutils.source.reader.TestingReaderOutput;
import org.apache.flink.connector.testutils.source.reader.TestingSplitEnumeratorContext;
import org.apache.flink.runtime.execution.SuppressRestartsException;
import org.apache.flink.util.FlinkRuntimeException;
import org.apache.flink.util.InstantiationUtil;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The enumerator against a real server, with two readers and checkpoints in a chosen order. */
class EnumeratorTest {
  private static final ScriptedStore STORE = new ScriptedStore(ScriptedStore.FED, Map.of());
  private static final String PERIODIC = "execution.checkpointing.interval=1s ";
  private static final String RESTORED = "execution.state-recovery.path=/savepoint ";

  private final String table = STORE.newTable();
  private TestingSplitEnumeratorContext<CellarSplit> context;
  private SplitEnumerator<CellarSplit, EnumeratorState> enumerator;
  private long checkpointId;

  @AfterEach
  void releasePins() {
    STORE.run("for (const { tso } of db.leasedPins.list()) await db.leasedPins.release(tso)");
  }

  @AfterAll
  static void stop() {
    STORE.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        PERIODIC + "execution.checkpointing.unaligned.enabled=true",
        PERIODIC + "execution.checkpointing.checkpoints-after-tasks-finish.enabled=false"
      })
  void oneReaderReadsAllUnlessCheckpointsOrderTheRows(String settings) throws Exception {
    start(source(ScanMode.CDC, settings, "d"), null);
    checkpoint();
    request(1, 0, 0, 0, 0, 0);
    assertThat(splitsOf(0)).containsExactly("range-0", "range-1", "range-2", "range-3", "changes");
    assertThat(eventsOf(0)).isEmpty();
    assertThat(eventsOf(1)).containsExactly(Signal.IDLE);
  }

  @Test
  void changesAwaitACheckpointAfterASpreadSnapshot() throws Exception {
    start(source(ScanMode.CDC, PERIODIC, "d"), null);
    request(1, 0);
    assertThat(eventsOf(1)).isEmpty();
    checkpoint();
    request(0, 1, 0);
    checkpoint();
    request(1);
    assertThat(splitsOf(0)).containsExactly("range-0", "range-2");
    checkpoint();
    assertThat(splitsOf(0)).endsWith("changes");
    assertThat(eventsOf(0)).isEmpty();
  }

  @Test
  void theReaderThatRestoresTheSnapshotFollows() throws Exception {
    CellarSource<Long> source = source(ScanMode.CDC, RESTORED, "d");
    start(source, null);
    request(0, 0, 0);
    EnumeratorState state = checkpoint();
    start(source, state, 1);
    request(0, 1, 1);
    assertThat(splitsOf(1)).containsExactly("range-3", "changes");
    assertThatThrownBy(() -> start(source, state, 0, 1))
        .hasStackTraceContaining("parallelism of 1");
  }

  @Test
  void aSpreadSnapshotRestoresOnlyWithTheJobsSettings() throws Exception {
    CellarSource<Long> source = builder(ScanMode.CDC, "d").build();
    start(source, null);
    request(0, 0, 0);
    EnumeratorState state = checkpoint();
    start(source, state, 1);
    assertThatThrownBy(() -> start(source, state, 0, 1))
        .isExactlyInstanceOf(FlinkRuntimeException.class)
        .hasStackTraceContaining("setJobConfiguration");
    start(source(ScanMode.CDC, PERIODIC + RESTORED, "d"), state, 0, 1);
  }

  @Test
  void aPinThatAStateNamesIsLeftToItsLease() throws Exception {
    start(source(ScanMode.BOUNDED, PERIODIC, "d"), null);
    checkpoint();
    request(0, 0, 0, 0, 0, 1);
    assertThat(renews()).isTrue();
    checkpoint();
    assertThat(renews()).isFalse();
    enumerator.close();
    assertThat(STORE.pinCount()).isOne();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "restart-strategy.type=fixed-delay"})
  void aFinishedSourceKeepsItsPinOnlyForRestarts(String settings) throws Exception {
    start(source(ScanMode.BOUNDED, settings, "d"), null);
    request(0, 0, 0, 0, 0, 1);
    assertThat(STORE.pinCount()).isEqualTo(settings.isEmpty() ? 0 : 1);
    enumerator.close();
    assertThat(STORE.pinCount()).isZero();
  }

  @Test
  void thePinIsRenewedUntilTheChangesAreWithinTheRetention() throws Exception {
    CellarSource<Long> source = source(ScanMode.CDC, PERIODIC, "d");
    start(source, null);
    request(1, 0, 0, 0, 0, 0);
    start(source, checkpoint());
    enumerator.handleSourceEvent(0, Signal.PAST_PIN);
    enumerator.addSplitsBack(List.of(), 0);
    checkpoint();
    assertThat(renews()).isTrue();
    enumerator.handleSourceEvent(0, Signal.PAST_PIN);
    checkpoint();
    assertThat(renews()).isFalse();
  }

  @Test
  void aStateOfVersion2RestoresOnlyInItsMode() throws Exception {
    CellarSource<Long> source = source(ScanMode.CDC, PERIODIC + RESTORED, "d:a", "e");
    String stored =
        """
        {"query":"table %1$s in mode CDC","pin":{"serverId":"s","tso":7},"isSnapshotRead":true,
         "unassigned":[{"id":"changes","query":"table %1$s in mode CDC",
                        "position":{"serverId":"s","tso":7},"lastRow":""}]}
        """
            .formatted(table);
    start(
        source, source.getEnumeratorCheckpointSerializer().deserialize(2, stored.getBytes(UTF_8)));
    request(0);
    assertThat(splitsOf(0)).containsExactly("changes");
    EnumeratorState state = checkpoint();
    start(source(ScanMode.CDC, RESTORED, "e", "d:a"), state);
    assertThatThrownBy(() -> start(source(ScanMode.BOUNDED, PERIODIC + RESTORED, "d:a"), state))
        .isInstanceOf(SuppressRestartsException.class)
        .hasStackTraceContaining("columns [d:a, e]");
    String claimed = RESTORED + "execution.state-recovery.claim-mode=CLAIM";
    assertThatThrownBy(() -> start(source(ScanMode.BOUNDED, claimed, "d:a"), state))
        .isExactlyInstanceOf(FlinkRuntimeException.class);
  }

  @Test
  void aStateOfVersion3RestoresWithItsFollower() throws Exception {
    CellarSource<Long> source = source(ScanMode.CDC, PERIODIC + RESTORED, "d:a", "e");
    String stored =
        """
        {"query":"%1$s","pin":{"serverId":"s","tso":7},
         "unassigned":[{"id":"changes","query":"%1$s",
                        "position":{"serverId":"s","tso":7},"lastRow":""}],
         "isSnapshotRead":true,"needsPin":false,"follower":1}
        """
            .formatted("table " + table + " in mode CDC (columns [d:a, e])");
    start(
        source, source.getEnumeratorCheckpointSerializer().deserialize(3, stored.getBytes(UTF_8)));
    request(0, 1);
    assertThat(splitsOf(1)).containsExactly("changes");
  }

  @Test
  void aRestoreMayChangeTheColumnsThatHadNoCell() throws Exception {
    STORE.run("await db.table('%s').put('z', { 'd:a': '', 'd:full': '' })", table);
    start(source(ScanMode.CDC, PERIODIC, "d:a", "d:unused"), null);
    EnumeratorState state = checkpoint();
    releasePins();
    STORE.run("await db.table('%s').replace('z', { 'd:new': '' })", table);
    start(source(ScanMode.CDC, PERIODIC + RESTORED, "d:a", "d:new"), state);
    List<CellarSplit> saved = checkpoint().unassigned;
    assertThat(adopt(saved, "d:a", "d:new"))
        .hasSize(5)
        .allMatch(split -> split.query().endsWith("[d:a, d:new])"));
    for (String[] columns : new String[][] {{"d:a", "d:full"}, {"d:unused"}, {"d"}, {}}) {
      assertThatThrownBy(() -> adopt(saved, columns))
          .isInstanceOf(SuppressRestartsException.class)
          .hasStackTraceContaining("columns [d:a, d:unused]");
    }
    var ofVersion2 = List.of(saved.get(0).withQuery("table " + table + " in mode CDC"));
    List<CellarSplit> adopted = adopt(ofVersion2, "d:full");
    assertThatThrownBy(() -> adopt(adopted, "d:a")).hasStackTraceContaining("columns [d:full]");
  }

  private List<CellarSplit> adopt(List<CellarSplit> splits, String... columns) throws Exception {
    CellarSource<Long> source = source(ScanMode.CDC, PERIODIC + RESTORED, columns);
    try (var reader = source.createReader(new TestingReaderContext())) {
      reader.addSplits(splits);
      return reader.snapshotState(1);
    }
  }

  @Test
  void restartsAreSuppressedOnlyWithoutCheckpoints() throws Exception {
    Configuration config = new Configuration();
    JobRecovery recovery = new JobRecovery(config);
    IOException error = new IOException();
    assertThat(InstantiationUtil.clone(recovery).failure(error))
        .isInstanceOf(SuppressRestartsException.class);
    config.setString("execution.checkpointing.interval", "1 s");
    assertThat(List.of(InstantiationUtil.clone(recovery), new JobRecovery(null)))
        .noneMatch(one -> one.failure(error) instanceof SuppressRestartsException);
  }

  @Test
  void aReaderIsIdleOnlyWhenItIsDismissed() throws Exception {
    TestingReaderOutput<Long> output =
        new TestingReaderOutput<>() {
          @Override
          public void markIdle() {
            collect(0L);
          }
        };
    try (var reader = source(ScanMode.CDC, "", "d").createReader(new TestingReaderContext())) {
      reader.start();
      reader.pollNext(output);
      assertThat(output.getEmittedRecords()).isEmpty();
      reader.handleSourceEvents(Signal.IDLE);
      assertThat(reader.isAvailable()).isDone();
      reader.pollNext(output);
      assertThat(output.getEmittedRecords()).hasSize(1);
    }
  }

  private CellarSource<Long> source(ScanMode mode, String settings, String... columns) {
    Configuration config = new Configuration();
    for (String setting : settings.split(" ")) {
      if (!setting.isEmpty()) {
        config.setString(setting.split("=")[0], setting.split("=")[1]);
      }
    }
    return builder(mode, columns).setJobConfiguration(config).build();
  }

  private CellarSourceBuilder<Long> builder(ScanMode mode, String... columns) {
    return CellarSource.<Long>builder()
        .setUrl(STORE.url())
        .setTable(table, columns)
        .setScanMode(mode)
        .setDeserializer(Types.LONG, CellarRow::tso);
  }

  private void start(CellarSource<Long> source, EnumeratorState state, Integer... withRange)
      throws IOException {
    context = new TestingSplitEnumeratorContext<>(2);
    enumerator = source.restoreEnumerator(context, state);
    enumerator.start();
    context.triggerAllActions();
    for (int reader = 0; reader < 2; reader++) {
      context.registerReader(reader, "localhost");
      enumerator.addReader(reader);
      enumerator.handleSourceEvent(
          reader,
          List.of(withRange).contains(reader) ? Signal.STARTED_IN_SNAPSHOT : Signal.STARTED);
    }
  }

  private void request(int... readers) {
    for (int reader : readers) {
      enumerator.handleSplitRequest(reader, null);
    }
    context.triggerAllActions();
  }

  private EnumeratorState checkpoint() throws Exception {
    EnumeratorState state = enumerator.snapshotState(++checkpointId);
    enumerator.notifyCheckpointComplete(checkpointId);
    context.triggerAllActions();
    return state;
  }

  /** Fires the enumerator's timer, and returns whether the lease has moved. */
  private boolean renews() {
    String expiry =
        "await new Promise((done) => setTimeout(done, 5)); return db.leasedPins.list()[0].expiresMs";
    long before = STORE.run(expiry).getAsLong();
    context.triggerAllActions();
    return STORE.run(expiry).getAsLong() > before;
  }

  private List<String> splitsOf(int reader) {
    return context.getSplitAssignments().get(reader).getAssignedSplits().stream()
        .map(CellarSplit::splitId)
        .toList();
  }

  private List<SourceEvent> eventsOf(int reader) {
    return context.getSentEvents().getOrDefault(reader, List.of());
  }
}
