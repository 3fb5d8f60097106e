package io.cellardb.flink.table;

import io.cellardb.flink.table.TableLayout.Family;
import java.util.Arrays;
import java.util.List;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.connector.sink.DynamicTableSink;

/** The columns that an INSERT writes. Flink passes nulls for those that its list leaves out. */
record TargetColumns(List<Column> columns) {

  // Later releases of Flink 2 prefer an interface that 1.20 and 2.0 lack.
  @SuppressWarnings("deprecation")
  static TargetColumns of(ResolvedSchema schema, DynamicTableSink.Context context) {
    int[][] paths = context.getTargetColumns().orElse(new int[0][]);
    if (paths.length == 0) {
      return new TargetColumns(schema.getColumns());
    }
    if (Arrays.stream(paths).anyMatch(path -> path.length > 1)) {
      throw new ValidationException(
          "Cannot write a column list with a part of a family: list whole families, and set"
              + " 'sink.ignore-null-value' to keep their other columns.");
    }
    // The indexes count computed and metadata columns too.
    return new TargetColumns(
        Arrays.stream(paths).map(path -> schema.getColumns().get(path[0])).toList());
  }

  /** Returns the families that are written. Throws ValidationException if there is none. */
  Family[] families(TableLayout layout) {
    List<String> names = columns.stream().map(Column::getName).toList();
    Family[] families =
        layout.families().stream().filter(one -> names.contains(one.name())).toArray(Family[]::new);
    if (families.length == 0) {
      throw new ValidationException(
          "Cannot write the column list " + names + ": a row needs cells, so list a family too.");
    }
    return families;
  }

  boolean hasMetadata(String key) {
    return columns.stream().anyMatch(column -> isMetadata(column, key));
  }

  static boolean isMetadata(Column column, String key) {
    return column instanceof Column.MetadataColumn metadata
        && metadata.getMetadataKey().orElse(metadata.getName()).equals(key);
  }
}
