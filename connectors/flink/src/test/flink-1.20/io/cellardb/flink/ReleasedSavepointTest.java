package io.cellardb.flink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.Jobs;
import io.cellardb.testing.TestServer;
import java.nio.file.Path;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.test.junit5.MiniClusterExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Restores state version 1. The fixture holds a savepoint of the job below and its store, written
 * by connector and server 0.1.0 on Flink 1.20.3. The job had a random prefix and no primary key. It
 * took this savepoint and a later one, and was cancelled with the transactions of both prepared.
 */
class ReleasedSavepointTest {
  @RegisterExtension static final MiniClusterExtension CLUSTER = Jobs.cluster();

  @TempDir private Path folder;

  @Test
  void restoresOnceWithEveryRow() throws Exception {
    ProcessBuilder unpack =
        new ProcessBuilder(
            "tar", "xzf", "src/test/fixtures/state-1.tar.gz", "-C", folder.toString());
    assertThat(unpack.start().waitFor()).isZero();
    TestServer server = TestServer.over(folder.resolve("store"));
    try {
      assertThat(server.labels("PREPARED", "flink-")).hasSize(4);
      restore(server);
      assertThat(server.scan("released")).hasSize(600);
      assertThat(server.labels("PREPARED", "flink-")).isEmpty();
      assertThat(server.labels("ABORTED", "flink-"))
          .filteredOn(label -> label.endsWith("-2-1"))
          .hasSize(2);
      assertThatThrownBy(() -> restore(server)).hasStackTraceContaining("written twice");
    } finally {
      server.kill();
    }
  }

  private void restore(TestServer server) throws Exception {
    Configuration config = Jobs.checkpointing(0);
    config.setString(
        "execution.state-recovery.path", folder.resolve("savepoint").toUri().toString());
    config.setString("parallelism.default", "2");
    TableEnvironment sql = TableEnvironment.create(config);
    sql.executeSql(
        """
        CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen',
          'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '600')\
        """);
    sql.executeSql(
        """
        CREATE TABLE sink (k STRING, d ROW<c BIGINT>) WITH ('connector' = 'cellar', 'url' = '%s',
          'table-name' = 'released', 'sink.require-primary-key' = 'false')\
        """
            .formatted(server.url()));
    sql.executeSql(
            "INSERT INTO sink SELECT CAST(n AS STRING), ROW(COUNT(*)) FROM numbers GROUP BY n")
        .await();
  }
}
