package io.cellardb.flink.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import io.cellardb.testing.ScriptedStore;
import java.net.URL;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.connector.testframe.environment.MiniClusterTestEnvironment;
import org.apache.flink.connector.testframe.external.ExternalContextFactory;
import org.apache.flink.connector.testframe.external.ExternalSystemSplitDataWriter;
import org.apache.flink.connector.testframe.external.source.DataStreamSourceExternalContext;
import org.apache.flink.connector.testframe.external.source.TestingSourceSettings;
import org.apache.flink.connector.testframe.junit.annotations.TestContext;
import org.apache.flink.connector.testframe.junit.annotations.TestEnv;
import org.apache.flink.connector.testframe.junit.annotations.TestSemantics;
import org.apache.flink.connector.testframe.testsuites.SourceTestSuiteBase;
import org.apache.flink.core.execution.CheckpointingMode;
import org.junit.jupiter.api.AfterAll;

/** Flink's own suite for sources: splits, savepoints, rescaling, metrics and a lost TaskManager. */
class SourceSuiteTest extends SourceTestSuiteBase<String> {
  private static final ScriptedStore STORE = new ScriptedStore(ScriptedStore.FED, Map.of());

  @TestEnv final MiniClusterTestEnvironment flink = new MiniClusterTestEnvironment();

  @TestSemantics final CheckpointingMode[] semantics = {CheckpointingMode.EXACTLY_ONCE};

  @TestContext final ExternalContextFactory<Context> contexts = name -> new Context();

  @AfterAll
  static void stop() {
    STORE.close();
  }

  /** Each of the suite's splits is a region, whose keys are in the order of the writes. */
  static final class Context implements DataStreamSourceExternalContext<String> {
    private static final String REGION_STARTS = "0247";

    private final String table = STORE.newTable();
    private int writers;
    private int records;

    @Override
    public Source<String, ?, ?> createSource(TestingSourceSettings settings) {
      boolean isBounded = settings.getBoundedness() == Boundedness.BOUNDED;
      return CellarSource.<String>builder()
          .setUrl(STORE.url())
          .setTable(table)
          .setScanMode(isBounded ? ScanMode.BOUNDED : ScanMode.CDC)
          .setDeserializer(Types.STRING, row -> new String(row.value("d", "q"), UTF_8))
          .build();
    }

    @Override
    public ExternalSystemSplitDataWriter<String> createSourceSplitDataWriter(
        TestingSourceSettings settings) {
      char prefix = REGION_STARTS.charAt(writers++);
      return new ExternalSystemSplitDataWriter<>() {
        @Override
        public void writeRecords(List<String> values) {
          STORE.run(
              "await Promise.all(%s.map((v, i) => db.table('%s').put('%s' + (%d + i), { 'd:q': v })))",
              new Gson().toJson(values), table, prefix, 1_000_000 + records);
          records += values.size();
        }

        @Override
        public void close() {}
      };
    }

    @Override
    public List<String> generateTestData(TestingSourceSettings settings, int split, long seed) {
      return new ArrayList<>(
          IntStream.range(0, 200).mapToObj(n -> split + "-" + seed + "-" + n).toList());
    }

    @Override
    public TypeInformation<String> getProducedType() {
      return Types.STRING;
    }

    @Override
    public List<URL> getConnectorJarPaths() {
      return List.of();
    }

    @Override
    public void close() {}
  }
}
