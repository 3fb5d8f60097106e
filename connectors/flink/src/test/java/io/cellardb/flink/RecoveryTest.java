package io.cellardb.flink;

import static io.cellardb.testing.TestServer.FIRST;
import static io.cellardb.testing.TestServer.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.client.CellBuffer;
import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import io.cellardb.client.Values;
import io.cellardb.testing.FaultProxy;
import io.cellardb.testing.TestServer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What a starting writer does to the transactions of earlier ones. */
class RecoveryTest {
  private final String table = TestServer.newTable();

  @Test
  void takesOverFromAStateOfVersion1() throws Exception {
    prepare(FIRST, table + "-1-5-1");
    prepare(FIRST, table + "-1-6-1");
    String stored =
        "{'table':'%s','labelPrefix':'%1$s','parallelism':2,'lastTxnIds':{},'hashShards':[],'pendingSweeps':[]}";
    WriterState state =
        new JsonSerializer<>(WriterState.class)
            .deserialize(1, Values.of(stored.formatted(table).replace('\'', '"')));
    Recovery recovery = recovery(settings(FIRST.url(), "new" + table), 5, List.of(state));
    recovery.open(FIRST.api());
    assertThat(FIRST.labels("PREPARED", table)).hasSize(2);
    recovery.takeOver(false);
    assertThat(FIRST.labels("PREPARED", table)).containsExactly(table + "-1-5-1");
  }

  @Test
  void anUnreachableServerIsSweptByALaterAttempt() throws Exception {
    try (FaultProxy proxy = new FaultProxy(SECOND)) {
      SinkSettings settings = settings(TestServer.url("", FIRST.host(), proxy.host()), table);
      Recovery first = recovery(settings, 0, List.of());
      Shard shard = first.open(SECOND.api());
      first.takeOver(true);
      prepare(
          SECOND,
          Map.of("label", table + "-0-6-1", "producer", shard.producer(), "epoch", shard.epoch()));
      proxy.setDown(true);
      Recovery second = recovery(settings, 9, List.of(first.snapshot(9, List.of())));
      Shards shards = new Shards(settings.connection(), second, 0);
      second.takeOver(true);
      assertThat(SECOND.labels("PREPARED", table)).hasSize(1);
      proxy.setDown(false);
      shards.rejoin();
      second.takeOver(true);
      assertThat(SECOND.labels("PREPARED", table)).isEmpty();
    }
  }

  @Test
  void aServerThatRefusesLeavesTheOthersUnchanged() throws Exception {
    prepare(FIRST, table + "-0-2-1");
    prepare(SECOND, table + "-0-1-1");
    SECOND.api().post("/api/transaction/commit", Map.of("label", table + "-0-1-1"));
    assertThatThrownBy(() -> hashedOver(FIRST, SECOND)).hasStackTraceContaining("written twice");
    assertThat(FIRST.labels("PREPARED", table)).hasSize(1);
  }

  @Test
  void hashedServersMustKeepTheirOrder() throws Exception {
    List<String> before = hashedOver(FIRST, SECOND).hashShards();
    List<WriterState> states = List.of(new WriterState(table, table, null, Map.of(), before));
    hashedOver(FIRST, SECOND).checkUnchanged(states);
    assertThatThrownBy(() -> hashedOver(SECOND, FIRST).checkUnchanged(states))
        .hasMessageContaining("same order");
  }

  @Test
  void readsCommittablesOfVersion1() throws Exception {
    byte[] stored =
        Values.of("{\"serverId\":\"s\",\"address\":\"a\",\"label\":\"l\",\"txnId\":\"7\"}");
    assertThat(new JsonSerializer<>(Committable.class).deserialize(1, stored))
        .isEqualTo(new Committable("s", "a", "l", "7"));
  }

  private Shards hashedOver(TestServer one, TestServer other) throws IOException {
    SinkSettings settings =
        settings(TestServer.url("&write_mode=hash", one.host(), other.host()), table);
    return new Shards(settings.connection(), recovery(settings, 0, List.of()), 0);
  }

  private Recovery recovery(SinkSettings settings, long checkpoint, List<WriterState> states) {
    return new Recovery(
        settings,
        (record, out) -> {},
        new Recovery.Subtask(table, "sink", 0, 1),
        checkpoint,
        states);
  }

  private SinkSettings settings(String url, String prefix) {
    Duration hour = Duration.ofHours(1);
    return new SinkSettings(
        ConnectionSettings.parse(url),
        table,
        List.of("d"),
        true,
        prefix,
        false,
        List.of(),
        hour,
        hour,
        hour,
        1,
        hour,
        "submitter");
  }

  private void prepare(TestServer server, String label) throws IOException {
    prepare(server, Map.of("label", label));
  }

  private void prepare(TestServer server, Map<String, Object> begin) throws IOException {
    Object label = begin.get("label");
    Server api = server.api();
    CellBuffer cells = new CellBuffer(0);
    cells.deleteFamily(Values.of("r"), Values.of("d"), 1);
    api.post("/api/transaction/begin", begin);
    api.load("/api/transaction/load", Map.of("label", label, "table", table), cells);
    api.post("/api/transaction/prepare", Map.of("label", label));
  }
}
