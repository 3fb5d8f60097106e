package io.cellardb.flink.table;

import static io.cellardb.testing.TestServer.FIRST;
import static io.cellardb.testing.TestServer.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.Jobs;
import io.cellardb.testing.TestServer;
import io.cellardb.testing.TestServer.Cell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The connector in Flink SQL. */
class SqlTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private final String table = TestServer.newTable();
  private final StreamExecutionEnvironment env =
      StreamExecutionEnvironment.getExecutionEnvironment(Jobs.checkpointing(0)).setParallelism(2);
  private final StreamTableEnvironment sql = StreamTableEnvironment.create(env);

  @Test
  void theJobInTheManualRuns() throws Exception {
    String script =
        Files.readString(Path.of("../../docs/flink.md")).split("```sql\n")[1].split("```")[0];
    script =
        script.replace("cellar://localhost", FIRST.url()).replace("'orders'", "'" + table + "'");
    TableResult last = null;
    for (String statement : script.strip().split(";")) {
      // SET is the SQL client's own.
      last = statement.startsWith("SET") ? null : sql.executeSql(statement);
    }
    last.await();
    assertThat(FIRST.scan(table)).hasSize(10_000);
  }

  @Test
  void upsertsAndRetractionsReachTheShardOfTheirRow() throws Exception {
    declare(
        "k STRING, d ROW<n INT>, PRIMARY KEY (k) NOT ENFORCED",
        TestServer.url("&write_mode=hash", FIRST.host(), SECOND.host()),
        "");
    var changes =
        env.fromData(
            Types.ROW_NAMED(new String[] {"k", "n"}, Types.STRING, Types.INT),
            Row.of("updated", 1),
            Row.of("deleted", 2),
            Row.of("back", 3),
            Row.ofKind(RowKind.UPDATE_AFTER, "updated", 4),
            Row.ofKind(RowKind.DELETE, "deleted", 2),
            Row.ofKind(RowKind.DELETE, "back", 3),
            Row.of("back", 5));
    Schema schema =
        Schema.newBuilder()
            .column("k", "STRING NOT NULL")
            .column("n", "INT")
            .primaryKey("k")
            .build();
    sql.createTemporaryView(
        "changes", sql.fromChangelogStream(changes, schema, ChangelogMode.upsert()));
    sql.executeSql("INSERT INTO sink SELECT k, ROW(n) FROM changes").await();
    Map<String, String> values = new HashMap<>();
    FIRST.scan(table).forEach((key, cells) -> values.put(key, cells.get("d:n").hex()));
    SECOND
        .scan(table)
        .forEach((key, cells) -> values.merge(key, cells.get("d:n").hex(), String::concat));
    assertThat(values).isEqualTo(Map.of("updated", "00000004", "back", "00000005"));
  }

  @Test
  void timestampsTtlsAndIgnoredNulls() throws Exception {
    declare(
        "k STRING, d ROW<a INT, b INT>, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', ttl BIGINT METADATA",
        FIRST.url(),
        ", 'sink.ignore-null-value' = 'true', 'sink.delivery-guarantee' = 'at-least-once'");
    sql.executeSql(
            "INSERT INTO sink SELECT k, ROW(1, CAST(NULL AS INT)), TO_TIMESTAMP_LTZ(1234, 3), t"
                + " FROM (VALUES ('kept', 9000000000000), ('expired', 1000)) AS v(k, t)")
        .await();
    assertThat(FIRST.scan(table))
        .isEqualTo(Map.of("kept", Map.of("d:a", new Cell("00000001", 1234))));
  }

  @Test
  void updatingQueriesAreRefusedWhereRowsScatter() throws Exception {
    declare(
        "k STRING, d ROW<n BIGINT>",
        TestServer.url("&write_mode=random", FIRST.host(), SECOND.host()),
        "");
    String words = " FROM (VALUES ('a'), ('b')) AS v(k)";
    assertThatThrownBy(() ->
            sql.executeSql("INSERT INTO sink SELECT k, ROW(COUNT(*))" + words + " GROUP BY k"))
        .hasStackTraceContaining("an updating query with write_mode=random");
    sql.executeSql("INSERT INTO sink SELECT k, ROW(1)" + words).await();
    assertThat(FIRST.scan(table).size() + SECOND.scan(table).size()).isEqualTo(2);
  }

  @Test
  void anUpdatingQueryNeedsThePrimaryKey() throws Exception {
    String query =
        "INSERT INTO sink %s SELECT w || CAST(COUNT(*) AS STRING), ROW(1) FROM (VALUES ('a'), ('a')) AS v(w) GROUP BY w";
    declare("k STRING, d ROW<n INT>", FIRST.url(), "");
    assertThatThrownBy(() -> sql.executeSql(query.formatted("")))
        .hasStackTraceContaining("PRIMARY KEY (k) NOT ENFORCED");
    assertThat(
            sql.explainSql(query.formatted("/*+ OPTIONS('sink.require-primary-key' = 'false') */")))
        .doesNotContain("upsertMaterialize");
    // Flink 2.3 would ask for an ON CONFLICT clause, which earlier releases cannot parse.
    sql.getConfig().set("table.exec.sink.require-on-conflict", "false");
    sql.executeSql("ALTER TABLE sink ADD PRIMARY KEY (k) NOT ENFORCED");
    sql.executeSql(query.formatted("")).await();
    assertThat(FIRST.scan(table)).containsOnlyKeys("a2");
  }

  @Test
  void aColumnListLeavesOtherFamiliesAlone() throws Exception {
    declare(
        "c AS 1, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', k STRING, d ROW<n INT>, e ROW<n INT>",
        FIRST.url(),
        "");
    sql.executeSql("INSERT INTO sink VALUES (TO_TIMESTAMP_LTZ(5, 3), 'r', ROW(1), ROW(2))").await();
    sql.createStatementSet()
        .addInsertSql("INSERT INTO sink (e, k) SELECT ROW(3), 'r'")
        .addInsertSql("INSERT INTO sink (k, d) VALUES ('s', ROW(4))")
        .execute()
        .await();
    var rows = FIRST.scan(table);
    assertThat(rows.get("r").get("d:n")).isEqualTo(new Cell("00000001", 5));
    assertThat(rows.get("r").get("e:n").hex()).isEqualTo("00000003");
    assertThat(rows.get("s")).containsOnlyKeys("d:n");
    assertThatThrownBy(() -> sql.executeSql("INSERT INTO sink (k) VALUES ('r')"))
        .hasStackTraceContaining("list a family too");
  }

  @Test
  void aJobWithoutAFinalCheckpointIsRefused() {
    sql.getConfig().set("execution.checkpointing.checkpoints-after-tasks-finish", "false");
    assertRefused("k STRING, d ROW<n INT>", "", "checkpoints-after-tasks-finish = true");
  }

  @Test
  void badDeclarationsAreRefused() {
    assertRefused("k STRING, j STRING, d ROW<n INT>", "", "one row key column");
    assertRefused("k STRING, d ROW<n ARRAY<INT>>", "", "column d.n");
    assertRefused("k STRING, d ROW<n TIMESTAMP(6)>", "", "at most 3");
    assertRefused("k STRING, x ROW<n INT>", "", "no column family 'x'");
    assertRefused(
        "k STRING, d ROW<n INT>", ", 'sink.delivery-guarantee' = 'none'", "exactly-once or");
    sql.getConfig().set("execution.checkpointing.interval", "2 s");
    assertRefused(
        "k STRING, d ROW<n INT>", ", 'sink.transaction-timeout' = '1 s'", "checkpoint interval");
  }

  private void assertRefused(String columns, String options, String reason) {
    declare(columns, FIRST.url(), options);
    sql.executeSql(
        "CREATE TABLE source WITH ('connector' = 'datagen', 'number-of-rows' = '1') LIKE sink (EXCLUDING OPTIONS)");
    assertThatThrownBy(() -> sql.executeSql("INSERT INTO sink SELECT * FROM source").await())
        .hasStackTraceContaining(reason);
    sql.executeSql("DROP TABLE source");
    sql.executeSql("DROP TABLE sink");
  }

  private void declare(String columns, String url, String options) {
    sql.executeSql(
        "CREATE TABLE sink (%s) WITH ('connector' = 'cellar', 'url' = '%s', 'table-name' = '%s'%s)"
            .formatted(columns, url, table, options));
  }
}
