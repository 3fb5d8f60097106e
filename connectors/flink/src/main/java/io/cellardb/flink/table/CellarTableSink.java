package io.cellardb.flink.table;

import io.cellardb.client.ConnectionSettings;
import io.cellardb.flink.CellarSink;
import io.cellardb.flink.CellarSinkBuilder;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.sink.SinkV2Provider;
import org.apache.flink.table.connector.sink.abilities.SupportsWritingMetadata;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.factories.FactoryUtil;
import org.apache.flink.table.types.DataType;
import org.apache.flink.types.RowKind;

/** A SQL table as a {@link CellarSink}. */
final class CellarTableSink implements DynamicTableSink, SupportsWritingMetadata {
  private final ReadableConfig options;
  private final TableLayout layout;
  private final ResolvedSchema schema;
  private final ConnectionSettings connection;
  private List<String> metadataKeys = List.of();
  private boolean receivesDeletes;

  CellarTableSink(ReadableConfig options, TableLayout layout, ResolvedSchema schema) {
    this.schema = schema;
    this.options = options;
    this.layout = layout;
    connection = CellarOptions.connectionOf(options);
  }

  @Override
  public ChangelogMode getChangelogMode(ChangelogMode requested) {
    if (connection.scattersRows() && !requested.containsOnly(RowKind.INSERT)) {
      throw new ValidationException(connection.scatterRefusal("an updating query"));
    }
    if (!requested.containsOnly(RowKind.INSERT)
        && schema.getPrimaryKey().isEmpty()
        && options.get(CellarOptions.REQUIRE_PRIMARY_KEY)) {
      throw new ValidationException(
          ("Cannot write an updating query to table %s without a primary key: Flink would lose or reorder the changes of a row. Declare PRIMARY KEY (%s) NOT ENFORCED. That changes the plan; to restore a savepoint of a job without the key, set '%s' = 'false'.")
              .formatted(
                  options.get(CellarOptions.TABLE_NAME),
                  keyName(),
                  CellarOptions.REQUIRE_PRIMARY_KEY.key()));
    }
    receivesDeletes = requested.contains(RowKind.DELETE);
    // A put replaces the row, so the old one is not needed.
    ChangelogMode.Builder mode = ChangelogMode.newBuilder();
    requested.getContainedKinds().stream()
        .filter(kind -> kind != RowKind.UPDATE_BEFORE)
        .forEach(mode::addContainedKind);
    if (options.get(CellarOptions.ALLOW_ON_CONFLICT)) {
      checkCanResolveConflicts();
      mode.addContainedKind(RowKind.UPDATE_AFTER);
    }
    return mode.build();
  }

  /**
   * Flink 2.3 allows ON CONFLICT only into a sink that declares upserts, and then also demands the
   * clause, even of an append-only query. A sink is not shown the statement, so the user must say
   * which it is. Without a primary key, Flink would accept the clause and ignore it.
   */
  private void checkCanResolveConflicts() {
    if (connection.scattersRows()) {
      throw new ValidationException(connection.scatterRefusal("ON CONFLICT"));
    }
    if (schema.getPrimaryKey().isEmpty()) {
      throw new ValidationException(
          "Cannot set '%s' for table %s without a primary key: Flink would ignore ON CONFLICT. Declare PRIMARY KEY (%s) NOT ENFORCED."
              .formatted(
                  CellarOptions.ALLOW_ON_CONFLICT.key(),
                  options.get(CellarOptions.TABLE_NAME),
                  keyName()));
    }
  }

  @Override
  public SinkRuntimeProvider getSinkRuntimeProvider(Context context) {
    TargetColumns targets = TargetColumns.of(schema, context);
    checkTimestamps(targets);
    RowDataSerializer serializer =
        new RowDataSerializer(
            layout,
            metadataKeys,
            targets,
            options.get(CellarOptions.NULL_STRING_LITERAL),
            options.get(CellarOptions.IGNORE_NULL_VALUE));
    CellarSinkBuilder<RowData> builder =
        CellarSink.<RowData>builder()
            .setConnection(connection)
            .setTable(options.get(CellarOptions.TABLE_NAME), layout.familyNames())
            .setSerializer(serializer)
            // getChangelogMode has refused the queries for which this is false.
            .setAppendOnly(connection.scattersRows());
    options.getOptional(CellarOptions.DELIVERY_GUARANTEE).ifPresent(builder::setDeliveryGuarantee);
    options.getOptional(CellarOptions.LABEL_PREFIX).ifPresent(builder::setLabelPrefix);
    options.getOptional(CellarOptions.ALLOW_REPLAY).ifPresent(builder::setAllowReplay);
    options.getOptional(CellarOptions.SKIP_LABELS).ifPresent(builder::setSkippedLabels);
    options
        .getOptional(CellarOptions.TRANSACTION_TIMEOUT)
        .ifPresent(builder::setTransactionTimeout);
    options.getOptional(CellarOptions.PREPARED_TIMEOUT).ifPresent(builder::setPreparedTimeout);
    options.getOptional(CellarOptions.COMMIT_TIMEOUT).ifPresent(builder::setCommitTimeout);
    options.getOptional(CellarOptions.FLUSH_INTERVAL).ifPresent(builder::setFlushInterval);
    options
        .getOptional(CellarOptions.FLUSH_SIZE)
        .ifPresent(size -> builder.setFlushBytes(size.getBytes()));
    return SinkV2Provider.of(builder.build(), options.get(FactoryUtil.SINK_PARALLELISM));
  }

  /** A row's timestamp falls when its newest cell is deleted, and a mirror would miss that. */
  private void checkTimestamps(TargetColumns targets) {
    if (receivesDeletes
        && metadataKeys.contains(RowDataSerializer.TIMESTAMP)
        && targets.hasMetadata(RowDataSerializer.TIMESTAMP)
        && !options.get(CellarOptions.ASCENDING_TIMESTAMPS)) {
      throw new ValidationException(
          "Cannot write the metadata 'timestamp' to table %s from a query that deletes rows: a change with an older timestamp than the one before it would have no effect. Write the time to an ordinary column, or set '%s' = 'true' if each row's timestamps only grow."
              .formatted(
                  options.get(CellarOptions.TABLE_NAME), CellarOptions.ASCENDING_TIMESTAMPS.key()));
    }
  }

  private String keyName() {
    return DataType.getFieldNames(schema.toPhysicalRowDataType()).get(layout.keyPosition());
  }

  @Override
  public Map<String, DataType> listWritableMetadata() {
    Map<String, DataType> metadata = new LinkedHashMap<>();
    metadata.put(RowDataSerializer.TIMESTAMP, DataTypes.TIMESTAMP_LTZ(3));
    metadata.put(RowDataSerializer.TTL, DataTypes.BIGINT());
    return metadata;
  }

  @Override
  public void applyWritableMetadata(List<String> keys, DataType consumedDataType) {
    metadataKeys = List.copyOf(keys);
  }

  @Override
  public DynamicTableSink copy() {
    CellarTableSink copy = new CellarTableSink(options, layout, schema);
    copy.metadataKeys = metadataKeys;
    copy.receivesDeletes = receivesDeletes;
    return copy;
  }

  @Override
  public String asSummaryString() {
    return "Cellar";
  }
}
