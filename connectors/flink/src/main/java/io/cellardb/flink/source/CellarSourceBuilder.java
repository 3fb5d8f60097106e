package io.cellardb.flink.source;

import static org.apache.flink.util.Preconditions.checkArgument;

import io.cellardb.client.ConnectionSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.configuration.ReadableConfig;

/** Builds a {@link CellarSource}. The URL, the table and the deserializer are required. */
public final class CellarSourceBuilder<T> {
  public static final Duration DEFAULT_PIN_LEASE = Duration.ofHours(1);

  private static final Duration PIN_LEASE_MAX = Duration.ofDays(7);

  private ConnectionSettings connection;
  private String table;
  private List<String> columns;
  private List<String> projection;
  private CellarDeserializer<T> deserializer;
  private TypeInformation<T> type;
  private ScanMode mode = ScanMode.BOUNDED;
  private List<KeyRange> ranges = List.of(KeyRange.ALL);
  private long limit = Long.MAX_VALUE;
  private Duration pinLease = DEFAULT_PIN_LEASE;
  private boolean ignoresTtl;
  private boolean emitsWatermarks;
  private ReadableConfig jobConfiguration;

  CellarSourceBuilder() {}

  /** Sets the server, as in {@code cellar://host:16030?ssl=true}. */
  public CellarSourceBuilder<T> setUrl(String url) {
    return setConnection(ConnectionSettings.parse(url));
  }

  /** Sets the server with parameters that should not stand in a URL, such as a password. */
  public CellarSourceBuilder<T> setConnection(ConnectionSettings settings) {
    connection = settings;
    return this;
  }

  /**
   * Sets the table and its columns, each {@code family} or {@code family:qualifier}; none for all.
   * A row exists while it has one of them.
   */
  public CellarSourceBuilder<T> setTable(String name, String... selectedColumns) {
    checkArgument(name != null && !name.isBlank(), "The table name is empty");
    table = name;
    columns = List.of(selectedColumns);
    return this;
  }

  /**
   * Fetches only these {@code family:qualifier} columns of the same rows. A row without any of them
   * has one other cell, without its value.
   */
  public CellarSourceBuilder<T> setProjection(List<String> fetchedColumns) {
    projection = fetchedColumns == null ? null : List.copyOf(fetchedColumns);
    return this;
  }

  public CellarSourceBuilder<T> setDeserializer(
      TypeInformation<T> producedType, CellarDeserializer<T> value) {
    type = Objects.requireNonNull(producedType);
    deserializer = value;
    return this;
  }

  /** Sets a snapshot alone, the default, or a snapshot and then the changes. */
  public CellarSourceBuilder<T> setScanMode(ScanMode value) {
    mode = Objects.requireNonNull(value);
    return this;
  }

  /** Reads only the rows in these ranges, which may overlap. */
  public CellarSourceBuilder<T> setKeyRanges(List<KeyRange> values) {
    ranges = KeyRange.union(values);
    return this;
  }

  /** Lets each subtask of a bounded source stop after this many rows. */
  public CellarSourceBuilder<T> setLimit(long rows) {
    checkArgument(rows >= 0, "The limit must not be negative");
    limit = rows;
    return this;
  }

  /** Sets how long a job may be down before its snapshot is read. The default is one hour. */
  public CellarSourceBuilder<T> setPinLease(Duration value) {
    checkArgument(
        value.toSeconds() > 0 && value.compareTo(PIN_LEASE_MAX) <= 0,
        "scan.pin-lease must be from one second to seven days");
    pinLease = Duration.ofSeconds(value.toSeconds());
    return this;
  }

  /** Follows cells with a time to live, although their expiry retracts nothing. */
  public CellarSourceBuilder<T> setIgnoreTtl(boolean value) {
    ignoresTtl = value;
    return this;
  }

  /**
   * Emits watermarks from the feed's progress, which advance while the table is quiet. Use them
   * with {@code WatermarkStrategy.noWatermarks()}.
   */
  public CellarSourceBuilder<T> setSourceWatermarks(boolean value) {
    emitsWatermarks = value;
    return this;
  }

  /**
   * Gives the source the job's checkpoint and restart settings: pass {@code
   * env.getConfiguration()}. Without them, one reader reads the snapshot before changes, and no
   * error suppresses restarts.
   */
  public CellarSourceBuilder<T> setJobConfiguration(ReadableConfig value) {
    jobConfiguration = Objects.requireNonNull(value);
    return this;
  }

  /** Returns the source. Throws IllegalArgumentException for missing or conflicting settings. */
  public CellarSource<T> build() {
    checkArgument(connection != null, "The Cellar source has no server: call setUrl");
    checkArgument(table != null, "The Cellar source has no table: call setTable");
    checkArgument(
        deserializer != null, "The Cellar source has no deserializer: call setDeserializer");
    checkArgument(
        mode == ScanMode.BOUNDED || limit == Long.MAX_VALUE,
        "A source of changes needs its whole snapshot: do not call setLimit");
    Selection selection = new Selection(connection, table, columns, projection);
    SourceSettings settings =
        new SourceSettings(
            selection,
            mode,
            ranges,
            limit,
            pinLease,
            ignoresTtl,
            emitsWatermarks,
            new JobRecovery(jobConfiguration));
    return new CellarSource<>(settings, deserializer, type);
  }
}
