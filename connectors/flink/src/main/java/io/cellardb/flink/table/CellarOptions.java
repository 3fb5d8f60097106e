package io.cellardb.flink.table;

import static org.apache.flink.configuration.ConfigOptions.key;

import io.cellardb.client.ConnectionSettings;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.configuration.MemorySize;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.table.factories.FactoryUtil;

/** The options of {@code 'connector' = 'cellar'}. The sink's defaults are the builder's. */
final class CellarOptions {
  static final ConfigOption<String> URL = text("url");
  static final ConfigOption<String> TABLE_NAME = text("table-name");
  static final ConfigOption<String> USERNAME = text("username");
  static final ConfigOption<String> PASSWORD = text("password");
  static final ConfigOption<String> TOKEN = text("token");
  static final ConfigOption<String> TRUSTSTORE = text("ssl.truststore");
  static final ConfigOption<String> TRUSTSTORE_PASSWORD = text("ssl.truststore-password");
  static final ConfigOption<String> NULL_STRING_LITERAL =
      key("null-string-literal").stringType().defaultValue("null");
  static final ConfigOption<Boolean> IGNORE_NULL_VALUE =
      key("sink.ignore-null-value").booleanType().defaultValue(false);
  static final ConfigOption<Boolean> REQUIRE_PRIMARY_KEY =
      key("sink.require-primary-key").booleanType().defaultValue(true);
  static final ConfigOption<Boolean> ALLOW_ON_CONFLICT =
      key("sink.allow-on-conflict").booleanType().defaultValue(false);
  static final ConfigOption<Boolean> ASCENDING_TIMESTAMPS =
      key("sink.ascending-timestamps").booleanType().defaultValue(false);
  static final ConfigOption<DeliveryGuarantee> DELIVERY_GUARANTEE =
      key("sink.delivery-guarantee").enumType(DeliveryGuarantee.class).noDefaultValue();
  static final ConfigOption<String> LABEL_PREFIX = text("sink.label-prefix");
  static final ConfigOption<Boolean> ALLOW_REPLAY =
      key("sink.allow-replay").booleanType().noDefaultValue();
  static final ConfigOption<List<String>> SKIP_LABELS =
      key("sink.skip-labels").stringType().asList().noDefaultValue();
  static final ConfigOption<Duration> TRANSACTION_TIMEOUT = duration("sink.transaction-timeout");
  static final ConfigOption<Duration> PREPARED_TIMEOUT = duration("sink.prepared-timeout");
  static final ConfigOption<Duration> COMMIT_TIMEOUT = duration("sink.commit-timeout");
  static final ConfigOption<Duration> FLUSH_INTERVAL = duration("sink.buffer-flush.interval");
  static final ConfigOption<MemorySize> FLUSH_SIZE =
      key("sink.buffer-flush.max-size").memoryType().noDefaultValue();

  static final Set<ConfigOption<?>> REQUIRED = Set.of(URL, TABLE_NAME);
  static final Set<ConfigOption<?>> OPTIONAL =
      Set.of(
          USERNAME,
          PASSWORD,
          TOKEN,
          TRUSTSTORE,
          TRUSTSTORE_PASSWORD,
          NULL_STRING_LITERAL,
          IGNORE_NULL_VALUE,
          REQUIRE_PRIMARY_KEY,
          ALLOW_ON_CONFLICT,
          ASCENDING_TIMESTAMPS,
          DELIVERY_GUARANTEE,
          LABEL_PREFIX,
          ALLOW_REPLAY,
          SKIP_LABELS,
          TRANSACTION_TIMEOUT,
          PREPARED_TIMEOUT,
          COMMIT_TIMEOUT,
          FLUSH_INTERVAL,
          FLUSH_SIZE,
          FactoryUtil.SINK_PARALLELISM);

  private CellarOptions() {}

  static ConnectionSettings connectionOf(ReadableConfig options) {
    return ConnectionSettings.parse(options.get(URL))
        .with("user", options.get(USERNAME))
        .with("password", options.get(PASSWORD))
        .with("token", options.get(TOKEN))
        .with("truststore", options.get(TRUSTSTORE))
        .with("truststore_password", options.get(TRUSTSTORE_PASSWORD));
  }

  private static ConfigOption<String> text(String name) {
    return key(name).stringType().noDefaultValue();
  }

  private static ConfigOption<Duration> duration(String name) {
    return key(name).durationType().noDefaultValue();
  }
}
