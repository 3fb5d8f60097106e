package io.cellardb.flink;

import static org.apache.flink.util.Preconditions.checkArgument;

import io.cellardb.client.ConnectionSettings;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.apache.flink.connector.base.DeliveryGuarantee;

/** Builds a {@link CellarSink}. The URL, the table and the serializer are required. */
public final class CellarSinkBuilder<T> {
  private static final int FLUSH_BYTES_MAX = 32 << 20;

  /** The same for all sinks of a job, and new for each program that submits one. */
  private static final String SUBMITTER = UUID.randomUUID().toString().substring(0, 8);

  private ConnectionSettings connection;
  private String table;
  private List<String> families;
  private CellarSerializer<T> serializer;
  private DeliveryGuarantee guarantee = DeliveryGuarantee.EXACTLY_ONCE;
  private boolean appendOnly;
  private String labelPrefix;
  private boolean allowReplay;
  private List<String> skippedLabels = List.of();
  private Duration transactionTimeout = Duration.ofHours(1);
  private Duration preparedTimeout = Duration.ofDays(7);
  private Duration commitTimeout = Duration.ofMinutes(5);
  private int flushBytes = 2 << 20;
  private Duration flushInterval = Duration.ofSeconds(1);

  CellarSinkBuilder() {}

  /** Sets the servers, as in {@code cellar://h1,h2:16030?write_mode=hash}. */
  public CellarSinkBuilder<T> setUrl(String url) {
    return setConnection(ConnectionSettings.parse(url));
  }

  /** Sets the servers with parameters that should not stand in a URL, such as a password. */
  public CellarSinkBuilder<T> setConnection(ConnectionSettings settings) {
    connection = settings;
    return this;
  }

  /** Sets the table and the families that it must have when the job starts. */
  public CellarSinkBuilder<T> setTable(String name, String... neededFamilies) {
    checkArgument(name != null && !name.isBlank(), "The table name is empty");
    table = name;
    families = List.of(neededFamilies);
    return this;
  }

  public CellarSinkBuilder<T> setSerializer(CellarSerializer<T> value) {
    serializer = value;
    return this;
  }

  /** Sets exactly-once, the default, or at-least-once. */
  public CellarSinkBuilder<T> setDeliveryGuarantee(DeliveryGuarantee value) {
    checkArgument(
        value == DeliveryGuarantee.EXACTLY_ONCE || value == DeliveryGuarantee.AT_LEAST_ONCE,
        "sink.delivery-guarantee must be exactly-once or at-least-once, not %s",
        value);
    guarantee = value;
    return this;
  }

  /** Declares that no row is changed twice, which write_mode random and round_robin require. */
  public CellarSinkBuilder<T> setAppendOnly(boolean value) {
    appendOnly = value;
    return this;
  }

  /** Sets the start of the labels, which no other job may use for the table. Default: random. */
  public CellarSinkBuilder<T> setLabelPrefix(String value) {
    checkArgument(
        value.matches("[A-Za-z0-9_.:-]{1,200}"),
        "sink.label-prefix must be 1 to 200 of [A-Za-z0-9_.:-], not '%s'",
        value);
    labelPrefix = value;
    return this;
  }

  /** Lets the job start from a state that is older than what it has committed. */
  public CellarSinkBuilder<T> setAllowReplay(boolean value) {
    allowReplay = value;
    return this;
  }

  /** Gives up these transactions if the server refuses their commit; a final * matches any end. */
  public CellarSinkBuilder<T> setSkippedLabels(List<String> labels) {
    skippedLabels = List.copyOf(labels);
    return this;
  }

  /** Sets how long a transaction may stay open. The default is one hour. */
  public CellarSinkBuilder<T> setTransactionTimeout(Duration value) {
    transactionTimeout = checkSeconds("sink.transaction-timeout", value);
    return this;
  }

  /** Sets how long a prepared transaction waits for its commit. The default is seven days. */
  public CellarSinkBuilder<T> setPreparedTimeout(Duration value) {
    preparedTimeout = checkSeconds("sink.prepared-timeout", value);
    return this;
  }

  /** Sets how long a commit is retried before the job fails. The default is five minutes. */
  public CellarSinkBuilder<T> setCommitTimeout(Duration value) {
    commitTimeout = checkSeconds("sink.commit-timeout", value);
    return this;
  }

  /** Sets the size of a load request. The default is 2 MiB. */
  public CellarSinkBuilder<T> setFlushBytes(long value) {
    checkArgument(
        value > 0 && value <= FLUSH_BYTES_MAX,
        "sink.buffer-flush.max-size must be from 1 byte to 32 MiB, not %s bytes",
        value);
    flushBytes = (int) value;
    return this;
  }

  /** Sets how often at-least-once commits between checkpoints. The default is one second. */
  public CellarSinkBuilder<T> setFlushInterval(Duration value) {
    checkArgument(value.toMillis() > 0, "sink.buffer-flush.interval must be positive");
    flushInterval = value;
    return this;
  }

  /** Returns the sink. Throws IllegalArgumentException for missing or conflicting settings. */
  public CellarSink<T> build() {
    checkArgument(connection != null, "The Cellar sink has no servers: call setUrl");
    checkArgument(table != null, "The Cellar sink has no table: call setTable");
    checkArgument(serializer != null, "The Cellar sink has no serializer: call setSerializer");
    checkArgument(
        appendOnly || !connection.scattersRows(),
        connection.scatterRefusal("a stream that may update rows")
            + " If each row is written once, call setAppendOnly(true).");
    boolean exactlyOnce = guarantee == DeliveryGuarantee.EXACTLY_ONCE;
    checkArgument(
        exactlyOnce || transactionTimeout.compareTo(flushInterval) > 0,
        "sink.transaction-timeout must be longer than sink.buffer-flush.interval");
    String prefix = labelPrefix == null ? "flink-" + UUID.randomUUID() : labelPrefix;
    SinkSettings settings =
        new SinkSettings(
            connection,
            table,
            families,
            exactlyOnce,
            prefix,
            allowReplay,
            skippedLabels,
            transactionTimeout,
            preparedTimeout,
            commitTimeout,
            flushBytes,
            flushInterval,
            SUBMITTER);
    return new CellarSink<>(settings, serializer);
  }

  /** Returns the value in whole seconds, which is what the server counts. */
  private static Duration checkSeconds(String name, Duration value) {
    checkArgument(value.toSeconds() > 0, "%s must be at least one second", name);
    return Duration.ofSeconds(value.toSeconds());
  }
}
