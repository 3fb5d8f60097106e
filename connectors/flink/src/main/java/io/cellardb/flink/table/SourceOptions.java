package io.cellardb.flink.table;

import static org.apache.flink.configuration.ConfigOptions.key;

import io.cellardb.flink.source.CellarSourceBuilder;
import io.cellardb.flink.source.ScanMode;
import java.time.Duration;
import java.util.Set;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.table.connector.source.lookup.LookupOptions;
import org.apache.flink.table.factories.FactoryUtil;

/** The options of {@code 'connector' = 'cellar'} that only reading uses. */
final class SourceOptions {
  static final ConfigOption<ScanMode> SCAN_MODE =
      key("scan.mode").enumType(ScanMode.class).defaultValue(ScanMode.BOUNDED);
  static final ConfigOption<Duration> PIN_LEASE =
      key("scan.pin-lease").durationType().defaultValue(CellarSourceBuilder.DEFAULT_PIN_LEASE);
  static final ConfigOption<Boolean> IGNORE_TTL =
      key("scan.cdc.ignore-ttl").booleanType().defaultValue(false);
  static final ConfigOption<Boolean> IGNORE_PARSE_ERRORS =
      key("scan.ignore-parse-errors").booleanType().defaultValue(false);
  static final ConfigOption<Boolean> LOOKUP_ASYNC =
      key("lookup.async").booleanType().defaultValue(false);

  static final Set<ConfigOption<?>> ALL =
      Set.of(
          SCAN_MODE,
          PIN_LEASE,
          IGNORE_TTL,
          IGNORE_PARSE_ERRORS,
          FactoryUtil.SOURCE_PARALLELISM,
          LOOKUP_ASYNC,
          LookupOptions.CACHE_TYPE,
          LookupOptions.MAX_RETRIES,
          LookupOptions.PARTIAL_CACHE_EXPIRE_AFTER_ACCESS,
          LookupOptions.PARTIAL_CACHE_EXPIRE_AFTER_WRITE,
          LookupOptions.PARTIAL_CACHE_CACHE_MISSING_KEY,
          LookupOptions.PARTIAL_CACHE_MAX_ROWS,
          LookupOptions.FULL_CACHE_RELOAD_STRATEGY,
          LookupOptions.FULL_CACHE_PERIODIC_RELOAD_INTERVAL,
          LookupOptions.FULL_CACHE_PERIODIC_RELOAD_SCHEDULE_MODE,
          LookupOptions.FULL_CACHE_TIMED_RELOAD_ISO_TIME,
          LookupOptions.FULL_CACHE_TIMED_RELOAD_INTERVAL_IN_DAYS);

  private SourceOptions() {}
}
