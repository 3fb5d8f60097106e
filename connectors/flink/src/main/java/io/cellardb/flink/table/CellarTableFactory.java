package io.cellardb.flink.table;

import io.cellardb.flink.FlinkLine;
import java.util.HashSet;
import java.util.Set;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.factories.DynamicTableSourceFactory;
import org.apache.flink.table.factories.FactoryUtil;

/** Makes {@code 'connector' = 'cellar'} known to Flink SQL. */
public final class CellarTableFactory
    implements DynamicTableSinkFactory, DynamicTableSourceFactory {
  @Override
  public String factoryIdentifier() {
    return "cellar";
  }

  @Override
  public Set<ConfigOption<?>> requiredOptions() {
    return CellarOptions.REQUIRED;
  }

  @Override
  public Set<ConfigOption<?>> optionalOptions() {
    Set<ConfigOption<?>> options = new HashSet<>(CellarOptions.OPTIONAL);
    options.addAll(SourceOptions.ALL);
    return options;
  }

  @Override
  public DynamicTableSource createDynamicTableSource(Context context) {
    FlinkLine.check();
    FactoryUtil.TableFactoryHelper helper = FactoryUtil.createTableFactoryHelper(this, context);
    helper.validate();
    return new CellarTableSource(
        helper.getOptions(),
        context.getCatalogTable().getResolvedSchema(),
        context.getConfiguration());
  }

  @Override
  public DynamicTableSink createDynamicTableSink(Context context) {
    FlinkLine.check();
    FactoryUtil.TableFactoryHelper helper = FactoryUtil.createTableFactoryHelper(this, context);
    helper.validate();
    TableLayout layout =
        TableLayout.of(context.getPhysicalRowDataType(), context.getPrimaryKeyIndexes());
    return new CellarTableSink(
        helper.getOptions(), layout, context.getCatalogTable().getResolvedSchema());
  }
}
