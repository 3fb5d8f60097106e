package io.cellardb.flink.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.Jobs;
import io.cellardb.testing.ScriptedStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The source in Flink SQL. */
class SourceSqlTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  private static final ScriptedStore STORE = new ScriptedStore(ScriptedStore.FED, Map.of());
  private static final String COLUMNS = "k STRING, d ROW<a STRING, b STRING>, e ROW<c STRING>";
  private static final String CDC = ", 'scan.mode' = 'cdc'";

  private final String table = STORE.newTable();
  private TableEnvironment sql = environment(EnvironmentSettings.inStreamingMode());

  @AfterAll
  static void stop() {
    STORE.close();
  }

  @Test
  void readsWhatTheSinkWroteOfEveryType() throws Exception {
    declare(
        "t",
        """
        d ROW<s STRING, y BYTES, b BOOLEAN, t TINYINT, h SMALLINT, i INT, l BIGINT>, k INT,
        e ROW<f FLOAT, g DOUBLE, m DECIMAL(30, 4), a DATE, c TIME(0), p TIMESTAMP(3), z TIMESTAMP_LTZ(3)>
        """,
        "");
    String rows =
        """
        SELECT ROW(s, y, b, t, h, i, l), k, ROW(f, g, m, a, c, p, z) FROM (VALUES
          (-1, 'é', x'00ff', TRUE, CAST(-1 AS TINYINT), CAST(-2 AS SMALLINT), -3, -4000000000,
            CAST(1.5 AS FLOAT), -2.5e0, -1234567890123.1234, DATE '1969-12-30', TIME '01:02:03',
            TIMESTAMP '2026-01-02 03:04:05.678', TO_TIMESTAMP_LTZ(1234, 3)),
          (2, CAST(NULL AS STRING), CAST(NULL AS BYTES), CAST(NULL AS BOOLEAN), CAST(NULL AS TINYINT),
            CAST(NULL AS SMALLINT), CAST(NULL AS INT), CAST(NULL AS BIGINT), CAST(NULL AS FLOAT),
            CAST(NULL AS DOUBLE), CAST(NULL AS DECIMAL(30, 4)), CAST(NULL AS DATE),
            CAST(NULL AS TIME(0)), CAST(NULL AS TIMESTAMP(3)), CAST(NULL AS TIMESTAMP_LTZ(3)))
        ) AS v(k, s, y, b, t, h, i, l, f, g, m, a, c, p, z)
        """;
    sql.executeSql("INSERT INTO t " + rows).await();
    assertThat(query("SELECT * FROM t")).containsExactlyInAnyOrderElementsOf(query(rows));
    declare("lenient", "k INT, d ROW<i BIGINT, l BIGINT>", ", 'scan.ignore-parse-errors' = 'true'");
    assertThat(query("SELECT d FROM lenient WHERE k < 0"))
        .containsExactly("+I[+I[null, -4000000000]]");
    // Neither mistake may be retried for ever.
    sql.getConfig().set("restart-strategy.type", "exponential-delay");
    declare("absent", "k INT, nope ROW<i INT>", "");
    sql.executeSql("CREATE VIEW s AS SELECT k, PROCTIME() AS now FROM (VALUES (1)) AS v(k)");
    assertThatThrownBy(() ->
            query(
                "SELECT absent.nope FROM s JOIN absent FOR SYSTEM_TIME AS OF s.now ON absent.k = s.k"))
        .hasStackTraceContaining("no column family 'nope'");
    declare("wrong", "k INT, d ROW<i BIGINT>", "");
    assertThatThrownBy(() -> query("SELECT * FROM wrong"))
        .hasStackTraceContaining("Cannot read d.i of row 0xffffffff as BIGINT: it has 4 bytes");
  }

  @Test
  void aProjectionKeepsTheRowsOfTheDeclaredColumns() throws Exception {
    sql = environment(EnvironmentSettings.inBatchMode());
    fill();
    declare("t", COLUMNS + ", tso BIGINT METADATA VIRTUAL", "");
    assertThat(sql.explainSql("SELECT d.b FROM t LIMIT 2")).contains("project=[d_b]", "limit=[2]");
    assertThat(query("SELECT d.b FROM t"))
        .containsExactlyInAnyOrder("+I[b]", "+I[null]", "+I[null]");
    assertThat(query("SELECT e, k FROM t WHERE k > '1'"))
        .containsExactlyInAnyOrder("+I[+I[null], 3]", "+I[+I[c], 8]");
    assertThat(query("SELECT COUNT(*) FROM t")).containsExactly("+I[3]");
    assertThat(query("SELECT COUNT(DISTINCT tso) FROM t")).containsExactly("+I[1]");
    assertThat(query("SELECT k FROM t LIMIT 2")).hasSize(2);
  }

  static Stream<Arguments> keys() {
    String time = "TIMESTAMP '1969-12-31 23:59:59.999'";
    String later = "TIMESTAMP '2026-01-01 00:00:00'";
    return Stream.of(
        Arguments.of(
            "BIGINT",
            List.of("-9223372036854775807", "-256", "-1", "0", "1", "255", "9223372036854775807"),
            List.of("k < 1", "k BETWEEN -256 AND 254", "k IN (-1, 255, 7)", "k >= 0 OR k < -1")),
        Arguments.of(
            "STRING",
            List.of("'1'", "'3'", "'3a'", "'3é'", "'4'", "'é'", "'\uffee'", "'\ud83d\ude00'"),
            List.of("k >= '3' AND k < '4'", "k > 'z'", "k LIKE '3%'", "k IN ('3a', '1', '')")),
        Arguments.of(
            "BYTES",
            List.of("x'00'", "x'7f'", "x'7f00'", "x'80'", "x'ff'"),
            List.of("k > x'7f'", "k <= x'80'")),
        Arguments.of(
            "DATE",
            List.of("DATE '1960-01-01'", "DATE '1970-01-01'", "DATE '2026-01-01'"),
            List.of("k <= DATE '1970-01-01'")),
        Arguments.of(
            "TIMESTAMP(3)", List.of(time, later), List.of("k < " + later, "k >= " + time)));
  }

  /** Flink's own evaluation of each condition, as a column, is the model. */
  @ParameterizedTest
  @MethodSource("keys")
  void keyRangesLoseNoRow(String type, List<String> keys, List<String> conditions)
      throws Exception {
    sql.getConfig().set("table.local-time-zone", "Asia/Tokyo");
    declare("t", "k " + type + ", d ROW<a INT>", "");
    String values =
        keys.stream()
            .map(key -> "(CAST(%s AS %s), ROW(1))".formatted(key, type))
            .collect(Collectors.joining(", "));
    sql.executeSql("INSERT INTO t VALUES " + values).await();
    List<String> filtered = new ArrayList<>();
    for (String condition : conditions) {
      filtered.add("SELECT %d, k FROM t WHERE %s".formatted(filtered.size(), condition));
    }
    List<String> expected = new ArrayList<>();
    for (Row row : rows("SELECT k, " + String.join(", ", conditions) + " FROM t")) {
      for (int i = 0; i < conditions.size(); i++) {
        if (row.<Boolean>getFieldAs(i + 1)) {
          expected.add(Row.of(i, row.getField(0)).toString());
        }
      }
    }
    String union = String.join(" UNION ALL ", filtered);
    assertThat(sql.explainSql(union)).contains("filter=[").doesNotContain("filter=[]");
    assertThat(query(union)).isNotEmpty().containsExactlyInAnyOrderElementsOf(expected);
  }

  @Test
  void keysOutsideTheRangeAreNotRead() throws Exception {
    STORE.run(
        "await db.table('%1$s').put('1', { 'd:a': 'no INT' }); await db.table('%1$s').put('2', { 'd:a': 'four' })",
        table);
    declare("t", "k STRING, d ROW<a INT>", "");
    assertThat(query("SELECT d.a FROM t WHERE k > '1'")).containsExactly("+I[1718580594]");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        ", 'lookup.async' = 'true', 'lookup.max-retries' = '1'",
        ", 'lookup.cache' = 'PARTIAL', 'lookup.partial-cache.max-rows' = '10'",
        ", 'lookup.cache' = 'FULL', 'lookup.full-cache.periodic-reload.interval' = '1 h'"
      })
  void lookupJoins(String options) throws Exception {
    fill();
    declare("t", COLUMNS, options);
    sql.executeSql(
        "CREATE VIEW s AS SELECT k, a, PROCTIME() AS now FROM (VALUES ('1', 'a'), ('3', 'other'),"
            + " ('8', 'a'), ('9', 'a'), ('', 'a'), (CAST(NULL AS STRING), 'a')) AS v(k, a)");
    String join = "JOIN t FOR SYSTEM_TIME AS OF s.now ON t.k = s.k";
    assertThat(query("SELECT s.k, t.d.b FROM s " + join))
        .containsExactlyInAnyOrder("+I[1, b]", "+I[3, null]", "+I[8, null]");
    assertThat(query("SELECT s.k FROM s " + join + " AND t.d.a = s.a")).containsExactly("+I[1]");
  }

  @Test
  void changesAreAChangelogWithTheirTso() throws Exception {
    fill();
    declare("keyless", COLUMNS + ", tso BIGINT METADATA VIRTUAL", CDC);
    assertThatThrownBy(() -> sql.explainSql("SELECT k, tso FROM keyless"))
        .hasStackTraceContaining("Declare PRIMARY KEY (k) NOT ENFORCED");
    declare("t", COLUMNS + ", tso BIGINT METADATA VIRTUAL, PRIMARY KEY (k) NOT ENFORCED", CDC);
    try (CloseableIterator<Row> rows = sql.executeSql("SELECT k, d.a, tso FROM t").collect()) {
      List<Row> snapshot = List.of(rows.next(), rows.next(), rows.next());
      assertThat(snapshot).extracting(row -> row.getField(0)).containsExactly("1", "3", "8");
      String put = "return db.table('%s').put('%s', { 'd:%s': 'new' })";
      STORE.run(put, table, "1", "undeclared");
      long update = STORE.run(put, table, "1", "a").getAsLong();
      long insert = STORE.run(put, table, "5", "a").getAsLong();
      long delete = STORE.run("return db.table('%s').delete('3')", table).getAsLong();
      assertThat(Stream.generate(rows::next).limit(4).map(Row::toString))
          .containsExactly(
              "-U[1, a, " + update + "]",
              "+U[1, new, " + update + "]",
              "+I[5, new, " + insert + "]",
              "-D[3, a, " + delete + "]");
    }
  }

  @Test
  void whatCannotBeRightIsRefusedAtTheStart() throws Exception {
    sql.getConfig().set("restart-strategy.type", "exponential-delay");
    STORE.run("await db.admin.createTable({ name: '%s_plain', families: ['d', 'e'] })", table);
    STORE.run(
        "await db.admin.createTable({ name: '%s_ttl', CHANGE_BEFORE: true,"
            + " families: ['d', { name: 'e', TTL: 60 }] })",
        table);
    declare("t", COLUMNS, CDC);
    declare("family", "k STRING, x ROW<a INT>", "");
    assertRefused("family", "no column family 'x'");
    assertRefused(hinted("table-name", table + "_plain"), "CHANGE_BEFORE => 'true'");
    assertRefused(hinted("table-name", table + "_ttl"), "scan.cdc.ignore-ttl");
    assertRefused(hinted("table-name", "absent"), "TABLE_NOT_FOUND");
    assertRefused(hinted("password", "wrong"), "UNAUTHORIZED");
    assertRefused(hinted("url", "cellar://127.0.0.1:1,127.0.0.1:2"), "several servers");
    try (ScriptedStore unfed = new ScriptedStore(Map.of(), Map.of())) {
      unfed.run("await db.admin.createTable({ name: '%s', families: ['d', 'e'] })", table);
      assertRefused(hinted("url", unfed.url()), "enable_feature_binlog");
      while (unfed.pinCount() > 0) {
        Thread.sleep(20);
      }
    }
  }

  @Test
  void aLookupFindsADecimalKeyOfAnyScale() throws Exception {
    // 1.5, 1.500, 2.50, 0, 1E+1 and -0.1, as the scale and the unscaled value.
    STORE.run(
        """
        for (const key of ['000000010f', '0000000305dc', '0000000200fa', '0000000000', 'ffffffff01', '00000001ff'])
          await db.table('%s').put(Buffer.from(key, 'hex'), { 'd:a': key });
        """,
        table);
    declare("t", "k DECIMAL(10, 2), d ROW<a STRING>", "");
    sql.executeSql(
        "CREATE VIEW s AS SELECT CAST(k AS DECIMAL(10, 2)) AS k, PROCTIME() AS now"
            + " FROM (VALUES (1.5), (2.5), (0), (10), (-0.1), (0.15)) AS v(k)");
    assertThat(query("SELECT s.k, t.d FROM s JOIN t FOR SYSTEM_TIME AS OF s.now ON t.k = s.k"))
        .hasSize(6)
        .containsExactlyInAnyOrderElementsOf(query("SELECT * FROM t"));
  }

  @Test
  void aNotNullColumnIsNeverNull() throws Exception {
    fill();
    STORE.run("await db.table('%s').put('1', { 'd:b': 'null' })", table);
    declare("t", "k STRING, d ROW<a STRING, b STRING NOT NULL> NOT NULL", "");
    assertThat(query("SELECT UPPER(d.b) FROM t WHERE k = '1'")).containsExactly("+I[NULL]");
    assertRefused("t", "Cannot read d.b of row 0x33");
  }

  @Test
  void aCellWithATtlIsRefusedInTheSnapshot() throws Exception {
    STORE.run("await db.table('%s').put('1', { 'd:a': 'a' }, { ttl: 1e9 })", table);
    declare("t", COLUMNS, CDC);
    assertRefused("t", "FEED_HAS_TTL");
    String ignoring = "SELECT k FROM " + hinted("scan.cdc.ignore-ttl", "true");
    try (CloseableIterator<Row> rows = sql.executeSql(ignoring).collect()) {
      assertThat(rows.next()).hasToString("+I[1]");
    }
  }

  @Test
  void aMirrorOfChangesCannotKeepTimestamps() {
    String columns =
        COLUMNS + ", ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', PRIMARY KEY (k) NOT ENFORCED";
    declare("t", columns, CDC);
    declare("mirror", columns, "");
    declare("ascending", columns, ", 'sink.ascending-timestamps' = 'true'");
    assertThatThrownBy(() -> sql.explainSql("INSERT INTO mirror SELECT * FROM t"))
        .hasStackTraceContaining("Cannot write the metadata 'timestamp'");
    for (String insert :
        List.of(
            "ascending SELECT * FROM t",
            "mirror (k, d) SELECT k, d FROM t",
            "t SELECT * FROM mirror")) {
      assertThat(sql.explainSql("INSERT INTO " + insert)).contains("Sink");
    }
  }

  @Test
  void aQuietTableHoldsNoEventTimeJoinBack() throws Exception {
    String timed =
        "k STRING, %s, at_time TIMESTAMP_LTZ(3) METADATA FROM '%s' VIRTUAL,"
            + " WATERMARK FOR at_time AS SOURCE_WATERMARK(), PRIMARY KEY (k) NOT ENFORCED";
    declare("wrong", timed.formatted("d ROW<a STRING>", "timestamp"), CDC);
    assertRefused("wrong", "METADATA FROM 'commit-time'");
    declare("rates", timed.formatted("d ROW<rate STRING>", "commit-time"), CDC);
    declare("orders", timed.formatted("e ROW<currency STRING>", "commit-time"), CDC);
    String put = "await db.table('%s').put('%s', { '%s': '%s' })";
    STORE.run(put, table, "eur", "d:rate", "1.1");
    STORE.run(put, table, "first", "e:currency", "none");
    String join =
        "SELECT o.k, r.d.rate FROM (SELECT k, e.currency AS currency, at_time FROM orders) AS o"
            + " LEFT JOIN rates FOR SYSTEM_TIME AS OF o.at_time AS r ON r.k = o.currency";
    try (CloseableIterator<Row> rows = sql.executeSql(join).collect()) {
      assertThat(rows.next()).hasToString("+I[first, null]");
      STORE.run(put, table, "second", "e:currency", "eur");
      assertThat(rows.next()).hasToString("+I[second, 1.1]");
    }
  }

  @Test
  void readsOverTls(@TempDir Path folder) throws Exception {
    Path keys = folder.resolve("keys.p12");
    String flags =
        "-genkeypair -keyalg EC -dname CN=cellar -ext san=ip:127.0.0.1 -storepass changeit";
    List<String> command = new ArrayList<>(List.of(flags.split(" ")));
    command.add(0, System.getProperty("java.home") + "/bin/keytool");
    command.addAll(List.of("-keystore", keys.toString()));
    new ProcessBuilder(command).start().waitFor();
    char[] password = "changeit".toCharArray();
    KeyStore store = KeyStore.getInstance(keys.toFile(), password);
    String cert = pem("CERTIFICATE", store.getCertificate("mykey").getEncoded());
    String key = pem("PRIVATE KEY", store.getKey("mykey", password).getEncoded());
    Map<String, ?> tls = Map.of("tls", Map.of("cert", cert, "key", key));
    try (ScriptedStore secure = new ScriptedStore(ScriptedStore.FED, tls)) {
      String name = secure.newTable();
      secure.run("await db.table('%s').put('1', { 'd:a': 'a' })", name);
      sql.executeSql(
          """
          CREATE TABLE t (%s) WITH ('connector' = 'cellar', 'table-name' = '%s', 'url' = '%s?ssl=true',
            'username' = 'flink', 'password' = 'secret', 'ssl.truststore' = '%s'%s)
          """
              .formatted(
                  COLUMNS,
                  name,
                  secure.url().split("\\?")[0],
                  Files.writeString(folder.resolve("ca.pem"), cert),
                  CDC));
      try (CloseableIterator<Row> rows = sql.executeSql("SELECT k FROM t").collect()) {
        assertThat(rows.next()).hasToString("+I[1]");
        secure.run("await db.table('%s').delete('1')", name);
        assertThat(rows.next()).hasToString("-D[1]");
      }
    }
  }

  private static String pem(String kind, byte[] bytes) {
    String text = Base64.getMimeEncoder().encodeToString(bytes);
    return "-----BEGIN %1$s-----\n%2$s\n-----END %1$s-----\n".formatted(kind, text);
  }

  private static TableEnvironment environment(EnvironmentSettings settings) {
    TableEnvironment created = TableEnvironment.create(settings);
    created.getConfig().set("parallelism.default", "2");
    return created;
  }

  /** Writes three rows with declared columns, each in its own region, and one without. */
  private void fill() {
    STORE.run(
        """
        const table = db.table('%s');
        await table.put('1', { 'd:a': 'a', 'd:b': 'b' });
        await table.put('3', { 'd:a': 'a' });
        await table.put('8', { 'e:c': 'c' });
        await table.put('9', { 'd:undeclared': '' });
        """,
        table);
  }

  private void declare(String name, String columns, String options) {
    sql.executeSql(
        "CREATE TABLE %s (%s) WITH ('connector' = 'cellar', 'url' = '%s', 'table-name' = '%s'%s)"
            .formatted(name, columns, STORE.url(), table, options));
  }

  private static String hinted(String option, String value) {
    return "t /*+ OPTIONS('%s' = '%s') */".formatted(option, value);
  }

  private void assertRefused(String from, String reason) {
    assertThatThrownBy(() -> query("SELECT * FROM " + from)).hasStackTraceContaining(reason);
  }

  private List<Row> rows(String query) throws Exception {
    List<Row> rows = new ArrayList<>();
    try (CloseableIterator<Row> found = sql.executeSql(query).collect()) {
      found.forEachRemaining(rows::add);
    }
    return rows;
  }

  private List<String> query(String query) throws Exception {
    return rows(query).stream().map(Row::toString).toList();
  }
}
