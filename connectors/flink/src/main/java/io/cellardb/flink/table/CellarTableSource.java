package io.cellardb.flink.table;

import io.cellardb.flink.source.CellarSource;
import io.cellardb.flink.source.JobRecovery;
import io.cellardb.flink.source.KeyRange;
import io.cellardb.flink.source.ScanMode;
import io.cellardb.flink.source.Selection;
import io.cellardb.flink.table.RowDataDeserializer.OnBadCell;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.connector.source.InputFormatProvider;
import org.apache.flink.table.connector.source.LookupTableSource;
import org.apache.flink.table.connector.source.ScanTableSource;
import org.apache.flink.table.connector.source.SourceProvider;
import org.apache.flink.table.connector.source.abilities.SupportsFilterPushDown;
import org.apache.flink.table.connector.source.abilities.SupportsLimitPushDown;
import org.apache.flink.table.connector.source.abilities.SupportsProjectionPushDown;
import org.apache.flink.table.connector.source.abilities.SupportsReadingMetadata;
import org.apache.flink.table.connector.source.abilities.SupportsSourceWatermark;
import org.apache.flink.table.connector.source.lookup.AsyncLookupFunctionProvider;
import org.apache.flink.table.connector.source.lookup.FullCachingLookupProvider;
import org.apache.flink.table.connector.source.lookup.LookupFunctionProvider;
import org.apache.flink.table.connector.source.lookup.LookupOptions;
import org.apache.flink.table.connector.source.lookup.LookupOptions.LookupCacheType;
import org.apache.flink.table.connector.source.lookup.LookupOptions.ReloadStrategy;
import org.apache.flink.table.connector.source.lookup.PartialCachingAsyncLookupProvider;
import org.apache.flink.table.connector.source.lookup.PartialCachingLookupProvider;
import org.apache.flink.table.connector.source.lookup.cache.DefaultLookupCache;
import org.apache.flink.table.connector.source.lookup.cache.trigger.PeriodicCacheReloadTrigger;
import org.apache.flink.table.connector.source.lookup.cache.trigger.TimedCacheReloadTrigger;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.factories.FactoryUtil;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.RowType;

/** A SQL table as a {@link CellarSource}, or as the right side of a lookup join. */
final class CellarTableSource
    implements ScanTableSource,
        LookupTableSource,
        SupportsProjectionPushDown,
        SupportsFilterPushDown,
        SupportsLimitPushDown,
        SupportsReadingMetadata,
        SupportsSourceWatermark,
        Cloneable {
  private final ReadableConfig options;
  private final RowType physical;
  private final TableLayout layout;
  private final ResolvedSchema schema;
  private final ReadableConfig jobConfiguration;

  /** The declared columns, whatever the projection: they decide which rows exist. */
  private final Selection declared;

  private int[][] paths;
  private List<String> metadata = List.of();
  private DataType producedType;
  private List<KeyRange> ranges = KeyFilters.ALL;
  private long limit = Long.MAX_VALUE;
  private boolean emitsWatermarks;

  CellarTableSource(
      ReadableConfig options, ResolvedSchema schema, ReadableConfig jobConfiguration) {
    this.options = options;
    this.schema = schema;
    this.jobConfiguration = jobConfiguration;
    DataType physicalType = schema.toPhysicalRowDataType();
    physical = (RowType) physicalType.getLogicalType();
    layout = TableLayout.of(physicalType, schema.getPrimaryKeyIndexes());
    producedType = physicalType;
    paths =
        IntStream.range(0, physical.getFieldCount())
            .mapToObj(i -> new int[] {i})
            .toArray(int[][]::new);
    declared =
        new Selection(
            CellarOptions.connectionOf(options),
            options.get(CellarOptions.TABLE_NAME),
            RowDataDeserializer.columnsOf(physical, paths),
            null);
  }

  private boolean isCdc() {
    return options.get(SourceOptions.SCAN_MODE) == ScanMode.CDC;
  }

  @Override
  public ChangelogMode getChangelogMode() {
    return isCdc() ? ChangelogMode.all() : ChangelogMode.insertOnly();
  }

  @Override
  public ScanRuntimeProvider getScanRuntimeProvider(ScanContext context) {
    boolean readsTso =
        metadata.contains(RowDataDeserializer.TSO)
            || metadata.contains(RowDataDeserializer.COMMIT_TIME);
    if (isCdc() && readsTso && schema.getPrimaryKey().isEmpty()) {
      throw new ValidationException(
          "Cannot read the TSO of the changes of %s without a primary key: a retraction has the TSO of its own commit, so Flink would not find the row that it retracts. Declare PRIMARY KEY (%s) NOT ENFORCED."
              .formatted(declared.table(), physical.getFieldNames().get(layout.keyPosition())));
    }
    CellarSource<RowData> source =
        CellarSource.<RowData>builder()
            .setConnection(declared.connection())
            .setTable(declared.table(), declared.columns().toArray(String[]::new))
            .setProjection(selection().values())
            .setDeserializer(
                context.createTypeInformation(producedType),
                deserializer(new JobRecovery(jobConfiguration)))
            .setScanMode(options.get(SourceOptions.SCAN_MODE))
            .setKeyRanges(ranges)
            .setLimit(limit)
            .setPinLease(options.get(SourceOptions.PIN_LEASE))
            .setIgnoreTtl(options.get(SourceOptions.IGNORE_TTL))
            .setSourceWatermarks(emitsWatermarks)
            .setJobConfiguration(jobConfiguration)
            .build();
    return SourceProvider.of(source, options.get(FactoryUtil.SOURCE_PARALLELISM));
  }

  private Selection selection() {
    List<String> values = RowDataDeserializer.columnsOf(physical, paths);
    // The row's timestamp is the newest of all its declared cells.
    return values.containsAll(declared.columns()) || metadata.contains(RowDataSerializer.TIMESTAMP)
        ? declared
        : new Selection(declared.connection(), declared.table(), declared.columns(), values);
  }

  private RowDataDeserializer deserializer(JobRecovery recovery) {
    OnBadCell onBadCell = new OnBadCell(options.get(SourceOptions.IGNORE_PARSE_ERRORS), recovery);
    String nullLiteral = options.get(CellarOptions.NULL_STRING_LITERAL);
    return new RowDataDeserializer(physical, paths, metadata, nullLiteral, onBadCell);
  }

  @Override
  public LookupRuntimeProvider getLookupRuntimeProvider(LookupContext context) {
    LookupCacheType cache = options.get(LookupOptions.CACHE_TYPE);
    if (cache == LookupCacheType.FULL) {
      return fullCache();
    }
    Integer retriesMax = options.getOptional(LookupOptions.MAX_RETRIES).orElse(null);
    CellarLookup lookup =
        new CellarLookup(
            selection(),
            deserializer(null),
            keysOf(context.getKeys()),
            retriesMax,
            new JobRecovery(jobConfiguration));
    CellarLookup.Async async =
        options.get(SourceOptions.LOOKUP_ASYNC) ? new CellarLookup.Async(lookup) : null;
    if (cache == LookupCacheType.NONE) {
      return async == null
          ? LookupFunctionProvider.of(lookup)
          : AsyncLookupFunctionProvider.of(async);
    }
    return async == null
        ? PartialCachingLookupProvider.of(lookup, DefaultLookupCache.fromConfig(options))
        : PartialCachingAsyncLookupProvider.of(async, DefaultLookupCache.fromConfig(options));
  }

  private LookupRuntimeProvider fullCache() {
    FullCacheInput input =
        new FullCacheInput(
            selection(), deserializer(null), ranges, options.get(SourceOptions.PIN_LEASE));
    return FullCachingLookupProvider.of(
        InputFormatProvider.of(input),
        options.get(LookupOptions.FULL_CACHE_RELOAD_STRATEGY) == ReloadStrategy.TIMED
            ? TimedCacheReloadTrigger.fromConfig(options)
            : PeriodicCacheReloadTrigger.fromConfig(options));
  }

  private CellarLookup.Keys keysOf(int[][] keys) {
    int rowKeyAt = -1;
    List<CellarLookup.Condition> others = new ArrayList<>();
    for (int i = 0; i < keys.length; i++) {
      int position = keys[i][0];
      LogicalType type = produced().getTypeAt(position);
      if (type instanceof RowType) {
        throw lookupRefusal("compare the columns of a family, not the whole ROW");
      } else if (position == keyPosition()) {
        rowKeyAt = i;
      } else {
        others.add(
            new CellarLookup.Condition(
                RowData.createFieldGetter(type.copy(true), i),
                RowData.createFieldGetter(type.copy(true), position)));
      }
    }
    if (rowKeyAt < 0) {
      String key = physical.getFieldNames().get(layout.keyPosition());
      throw lookupRefusal("join on its row key " + key + ", or set 'lookup.cache' = 'FULL'");
    }
    return new CellarLookup.Keys(
        rowKeyAt,
        KeyForms.of(physical.getTypeAt(layout.keyPosition()), layout.keyEncoder()),
        others);
  }

  private ValidationException lookupRefusal(String remedy) {
    return new ValidationException(
        "Cannot look up rows of " + declared.table() + ": " + remedy + ".");
  }

  private RowType produced() {
    return (RowType) producedType.getLogicalType();
  }

  /** Returns the position of the row key in the produced type, or -1. */
  private int keyPosition() {
    return IntStream.range(0, paths.length)
        .filter(i -> paths[i][0] == layout.keyPosition())
        .findFirst()
        .orElse(-1);
  }

  @Override
  public boolean supportsNestedProjection() {
    return true;
  }

  @Override
  public void applyProjection(int[][] projectedFields, DataType type) {
    paths = projectedFields;
    producedType = type;
  }

  @Override
  public Result applyFilters(List<ResolvedExpression> filters) {
    List<ResolvedExpression> accepted = new ArrayList<>();
    if (keyPosition() >= 0) {
      RowType.RowField key = produced().getFields().get(keyPosition());
      KeyFilters keyFilters = new KeyFilters(key.getName(), key.getType().getTypeRoot());
      for (ResolvedExpression filter : filters) {
        List<KeyRange> passing = keyFilters.rangesOf(filter);
        if (!passing.equals(KeyFilters.ALL)) {
          accepted.add(filter);
          ranges = KeyRange.intersection(ranges, passing);
        }
      }
    }
    return Result.of(accepted, filters);
  }

  @Override
  public void applySourceWatermark() {
    String name = schema.getWatermarkSpecs().get(0).getRowtimeAttribute();
    if (isCdc()
        && !TargetColumns.isMetadata(
            schema.getColumn(name).orElseThrow(), RowDataDeserializer.COMMIT_TIME)) {
      throw new ValidationException(
          "Cannot use SOURCE_WATERMARK() for column %s of %s: the feed knows only the progress of commits. Declare the column as METADATA FROM 'commit-time'."
              .formatted(name, declared.table()));
    }
    emitsWatermarks = true;
  }

  @Override
  public void applyLimit(long rows) {
    limit = isCdc() ? limit : rows;
  }

  @Override
  public Map<String, DataType> listReadableMetadata() {
    return RowDataDeserializer.metadataTypes();
  }

  @Override
  public void applyReadableMetadata(List<String> keys, DataType type) {
    metadata = List.copyOf(keys);
    producedType = type;
  }

  /** The fields are replaced and never changed, so a shallow copy is independent. */
  @Override
  public DynamicTableSource copy() {
    try {
      return (CellarTableSource) clone();
    } catch (CloneNotSupportedException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public String asSummaryString() {
    return "Cellar";
  }
}
