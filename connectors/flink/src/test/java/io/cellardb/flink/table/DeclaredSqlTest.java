package io.cellardb.flink.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.Jobs;
import io.cellardb.testing.ScriptedStore;
import io.cellardb.testing.TestServer;
import java.util.Map;
import java.util.UUID;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** SQL jobs that write a table of {@code declareTable}. */
class DeclaredSqlTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private static final ScriptedStore STORE = new ScriptedStore(Map.of(), Map.of());
  private static final String DECLARE =
      """
      const { codecs: { text, int, long, json }, required, mapOf } = cellar;
      const t = await cellar.declareTable(db, {
        name: '%s',
        fields: {
          id: required(int), owner: text, total: long, serial: text, doc: json(), 'größe': int,
          tags: mapOf(int),
        },
        indexes: { byOwner: { on: ['owner', 'total'] }, bySerial: { on: ['serial'], unique: true } },
      });
      """;
  private static final String NULLS = "CAST(NULL AS STRING), CAST(NULL AS BIGINT)";

  private final String table = "t" + UUID.randomUUID().toString().substring(0, 8);
  private final StreamTableEnvironment sql =
      StreamTableEnvironment.create(
          StreamExecutionEnvironment.getExecutionEnvironment(Jobs.checkpointing(0))
              .setParallelism(1));

  @BeforeEach
  void declare() {
    run(
        "await t.put('a', { id: 1, owner: 'ada', total: 5n, doc: [], 'größe': 2, tags: { x: 3 } })");
  }

  @AfterAll
  static void stop() {
    STORE.close();
  }

  @Test
  void nullDeletesAFieldThatCouldNotBeDecoded() throws Exception {
    insert(
        "d ROW<owner STRING, total BIGINT, doc STRING, `größe` INT, other INT>, tags ROW<x INT>",
        "",
        "ROW(%s, CAST(NULL AS STRING), CAST(NULL AS INT), CAST(NULL AS INT)), ROW(CAST(NULL AS INT))"
            .formatted(NULLS));
    assertThat(run("return t.get('a')"))
        .isEqualTo("{\"id\":1,\"owner\":\"null\",\"doc\":null,\"tags\":{}}");
    assertThat(run("return (await t.raw.get('a')).value('d:other').length")).isEqualTo("0");
    // The record has the index's first field, so it keeps one entry.
    assertThat(run("return t.index('byOwner').count()")).isEqualTo("1");
  }

  @Test
  void nullInARequiredFieldFailsTheJobUnlessNullsAreIgnored() throws Exception {
    String columns = "d ROW<id INT, `größe` INT>";
    String values = "ROW(CAST(NULL AS INT), 7)";
    assertThatThrownBy(() -> insert(columns, "", values))
        .hasStackTraceContaining("NULL to the required field d:id");
    insert(columns, ", 'sink.ignore-null-value' = 'true'", values);
    assertThat(run("const a = await t.get('a'); return [a.id, a['größe']]")).isEqualTo("[1,7]");
  }

  @Test
  void nullIsWrittenToSeveralServers() throws Exception {
    try (ScriptedStore other = new ScriptedStore(Map.of(), Map.of())) {
      other.run(DECLARE, table);
      String url = TestServer.url("&write_mode=round_robin", hostOf(STORE), hostOf(other));
      insertAt(url, "d ROW<owner STRING, total BIGINT>", "", "ROW(" + NULLS + ")");
      assertThat(run("return Object.hasOwn(await t.get('a'), 'total')")).isEqualTo("false");
    }
  }

  @Test
  void aJobThatAnIndexWouldRefuseFailsAtItsStart() {
    assertRefused("d ROW<serial STRING>", "ROW('s')", "index bySerial: it is unique");
    assertRefused("d ROW<owner STRING>", "ROW('bo')", "index byOwner: the sink writes only some");
    assertRefused(
        "d ROW<owner STRING, total BIGINT>, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'",
        "ROW('bo', CAST(1 AS BIGINT)), TO_TIMESTAMP_LTZ(1234, 3)",
        "index byOwner: they take no timestamp");
    assertThat(
            run(
                "return (await db.transactions.list()).filter((one) => one.label.startsWith(t.raw.name))"))
        .isEqualTo("[]");
  }

  @Test
  void aRowThatAnIndexRefusesFailsTheJobAndLeavesNoTransaction() {
    assertThatThrownBy(() ->
            insert(
                "d ROW<owner STRING, total BIGINT>",
                ", 'sink.ignore-null-value' = 'true'",
                "ROW('bo', CAST(NULL AS BIGINT))"))
        .hasStackTraceContaining("record 'a' into index byOwner");
    assertThat(run("return db.transactions.list({ state: 'OPEN' })")).isEqualTo("[]");
  }

  private void assertRefused(String columns, String values, String reason) {
    assertThatThrownBy(() -> insert(columns, "", values)).hasStackTraceContaining(reason);
  }

  private void insert(String columns, String options, String values) throws Exception {
    insertAt(STORE.url(), columns, options, values);
  }

  private void insertAt(String url, String columns, String options, String values)
      throws Exception {
    sql.executeSql("DROP TABLE IF EXISTS sink");
    sql.executeSql(
        ("CREATE TABLE sink (k STRING, %s) WITH ('connector' = 'cellar', 'url' = '%s',"
                + " 'table-name' = '%s', 'sink.label-prefix' = '%3$s'%s)")
            .formatted(columns, url, table, options));
    sql.executeSql("INSERT INTO sink SELECT 'a', " + values).await();
  }

  private static String hostOf(ScriptedStore store) {
    return store.url().split("[/?]")[2];
  }

  /** Returns the JSON of a script's result. {@code t} is the typed table. */
  private String run(String script) {
    return STORE.run(DECLARE + script, table).toString();
  }
}
