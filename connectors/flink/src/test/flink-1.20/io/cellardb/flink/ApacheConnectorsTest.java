package io.cellardb.flink;

import static io.cellardb.testing.TestServer.FIRST;
import static org.assertj.core.api.Assertions.assertThat;

import io.cellardb.jdbc.CellarXADataSource;
import io.cellardb.testing.Jobs;
import io.cellardb.testing.Probe;
import io.cellardb.testing.Probe.Failure;
import io.cellardb.testing.TestServer;
import java.util.List;
import org.apache.flink.connector.jdbc.JdbcExactlyOnceOptions;
import org.apache.flink.connector.jdbc.JdbcExecutionOptions;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.apache.flink.types.Row;
import org.apache.flink.util.CollectionUtil;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Apache's JDBC sink over the XA driver, and Apache's HBase connector beside ours. */
class ApacheConnectorsTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private static final String COLUMNS =
      """
      d ROW<s STRING, y BYTES, b BOOLEAN, t TINYINT, h SMALLINT, i INT, l BIGINT>, k INT,
      e ROW<f FLOAT, g DOUBLE, m DECIMAL(30, 4), a DATE, c TIME(0), p TIMESTAMP(3), z TIMESTAMP_LTZ(3)>
      """;
  private static final String ROWS =
      """
      SELECT ROW(s, y, b, t, h, i, l), k, ROW(f, g, m, a, c, p, z) FROM (VALUES
        (1, 'é', x'00ff', TRUE, CAST(-1 AS TINYINT), CAST(-2 AS SMALLINT), -3, -4000000000,
          CAST(1.5 AS FLOAT), -2.5e0, -1234567890123.1234, DATE '1969-12-30', TIME '01:02:03',
          TIMESTAMP '2026-01-02 03:04:05.678', TO_TIMESTAMP_LTZ(1234, 3)),
        (2, CAST(NULL AS STRING), CAST(NULL AS BYTES), CAST(NULL AS BOOLEAN), CAST(NULL AS TINYINT),
          CAST(NULL AS SMALLINT), CAST(NULL AS INT), CAST(NULL AS BIGINT), CAST(NULL AS FLOAT),
          CAST(NULL AS DOUBLE), CAST(NULL AS DECIMAL(30, 4)), CAST(NULL AS DATE), CAST(NULL AS TIME(0)),
          CAST(NULL AS TIMESTAMP(3)), CAST(NULL AS TIMESTAMP_LTZ(3)))
      ) AS v(k, s, y, b, t, h, i, l, f, g, m, a, c, p, z)
      """;

  private final String table = TestServer.newTable();

  @ParameterizedTest
  @EnumSource(names = {"BETWEEN_CHECKPOINTS", "WITHIN_CHECKPOINT"})
  @SuppressWarnings("deprecation")
  void jdbcSinkIsExactlyOnce(Failure failure) throws Exception {
    String url = "jdbc:" + FIRST.url();
    Probe probe = new Probe(table, failure);
    DataStream<String> keys = Jobs.rowKeys(Jobs.checkpointing(1), 2, probe);
    keys.addSink(
        org.apache.flink.connector.jdbc.JdbcSink.exactlyOnceSink(
            "UPSERT INTO " + table + " (id, d.q) VALUES (?, ?)",
            (statement, key) -> {
              statement.setString(1, key);
              statement.setInt(2, 1);
            },
            JdbcExecutionOptions.builder().withMaxRetries(0).withBatchSize(30).build(),
            JdbcExactlyOnceOptions.builder().withRecoveredAndRollback(true).build(),
            () -> new CellarXADataSource(url)));
    keys.getExecutionEnvironment().execute();
    assertThat(probe.hasFailed()).isTrue();
    assertThat(probe.sawRowsEarly()).isFalse();
    assertThat(Jobs.recordsOf(FIRST.scan(table).keySet())).isEqualTo(Jobs.ALL_RECORDS);
    assertThat(FIRST.labels("PREPARED", "xa:")).isEmpty();
  }

  @Test
  void bothConnectorsWriteTheSameBytesAndApachesReadsOurs() throws Exception {
    String theirs = TestServer.newTable();
    TableEnvironment sql = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
    String create = "CREATE TABLE %s (" + COLUMNS + ") WITH ('table-name' = '%s', %s)";
    String hbase = "'connector' = 'hbase-2.2', 'zookeeper.quorum' = '" + FIRST.host() + "'";
    sql.executeSql(
        create.formatted("ours", table, "'connector' = 'cellar', 'url' = '" + FIRST.url() + "'"));
    sql.executeSql(create.formatted("ours_by_hbase", table, hbase));
    sql.executeSql(create.formatted("theirs", theirs, hbase));
    sql.createStatementSet()
        .addInsertSql("INSERT INTO ours " + ROWS)
        .addInsertSql("INSERT INTO theirs " + ROWS)
        .execute()
        .await();
    assertThat(cells(table)).hasSize(28).isEqualTo(cells(theirs));
    List<Row> read =
        CollectionUtil.iteratorToList(sql.executeSql("SELECT * FROM ours_by_hbase").collect());
    assertThat(read).hasSize(2).anyMatch(row -> "é".equals(row.<Row>getFieldAs("d").getField(0)));
  }

  private static List<String> cells(String table) {
    return FIRST.scan(table).entrySet().stream()
        .flatMap(row ->
            row.getValue().entrySet().stream()
                .map(cell -> row.getKey() + cell.getKey() + "=" + cell.getValue().hex()))
        .toList();
  }
}
