package io.cellardb.flink.table;

import io.cellardb.flink.FlinkLine;
import java.util.Set;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.factories.FactoryUtil;

/** Makes {@code 'connector' = 'cellar'} known to Flink SQL. */
public final class CellarTableFactory implements DynamicTableSinkFactory {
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
    return CellarOptions.OPTIONAL;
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
