package io.cellardb.flink.table;

import io.cellardb.client.CellarException;
import io.cellardb.client.Declaration;
import io.cellardb.client.TableInfo;
import io.cellardb.client.Values;
import io.cellardb.flink.CellarSerializer;
import io.cellardb.flink.Mutations;
import io.cellardb.flink.table.DeclaredWrites.OnNull;
import io.cellardb.flink.table.TableLayout.Column;
import io.cellardb.flink.table.TableLayout.Family;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.data.RowData;
import org.apache.flink.types.RowKind;

/**
 * Writes a changelog row. As in Apache's HBase connector, a null is an empty value, or the null
 * literal for a string, and a retraction deletes only the declared columns. Families that an
 * INSERT's column list leaves out are not touched. A declared table has {@link DeclaredWrites rules
 * of its own}.
 */
final class RowDataSerializer implements CellarSerializer<RowData> {
  static final String TIMESTAMP = "timestamp";
  static final String TTL = "ttl";

  private static final long serialVersionUID = 1L;
  private static final byte[] EMPTY = {};

  private final TableLayout layout;
  private final Family[] families;
  private final int timestampPosition;
  private final int ttlPosition;
  private final byte[] nullString;
  private final boolean ignoreNulls;

  /** By column: the strictest rule among the servers that were opened. */
  private transient Map<Column, OnNull> onNull;

  RowDataSerializer(
      TableLayout layout,
      List<String> metadataKeys,
      TargetColumns targets,
      String nullLiteral,
      boolean ignoreNulls) {
    this.layout = layout;
    this.ignoreNulls = ignoreNulls;
    nullString = Values.of(nullLiteral);
    families = targets.families(layout);
    timestampPosition =
        targets.hasMetadata(TIMESTAMP)
            ? metadataPosition(layout, metadataKeys.indexOf(TIMESTAMP))
            : -1;
    ttlPosition =
        targets.hasMetadata(TTL) ? metadataPosition(layout, metadataKeys.indexOf(TTL)) : -1;
  }

  /** Metadata follows the row key and the families. Returns -1 for a key that is not declared. */
  private static int metadataPosition(TableLayout layout, int index) {
    return index < 0 ? -1 : 1 + layout.families().size() + index;
  }

  @Override
  public void open(TableInfo table) throws CellarException {
    onNull = onNull == null ? new IdentityHashMap<>() : onNull;
    List<String> names = new ArrayList<>();
    for (Family family : families) {
      for (Column column : family.columns()) {
        String name = Declaration.nameOf(family.name(), column.qualifier());
        String stored = new String(nullOf(column), StandardCharsets.UTF_8);
        OnNull rule = DeclaredWrites.onNull(table.declaration(), name, stored);
        onNull.merge(column, rule, (one, other) -> one.compareTo(other) > 0 ? one : other);
        names.add(name);
      }
    }
    DeclaredWrites.checkIndexes(table.declaration(), names, timestampPosition >= 0);
  }

  @Override
  public void serialize(RowData record, Mutations out) {
    int keyAt = layout.keyPosition();
    Mutations.Row row =
        out.row(record.isNullAt(keyAt) ? null : layout.keyEncoder().encode(record, keyAt));
    if (timestampPosition >= 0) {
      requireMetadata(record, timestampPosition, TIMESTAMP);
      row.timestamp(record.getTimestamp(timestampPosition, 3).getMillisecond());
    }
    RowKind kind = record.getRowKind();
    if (kind == RowKind.DELETE || kind == RowKind.UPDATE_BEFORE) {
      for (Family family : families) {
        family.columns().forEach(column -> row.deleteColumn(family.bytes(), column.qualifier()));
      }
      return;
    }
    if (ttlPosition >= 0) {
      requireMetadata(record, ttlPosition, TTL);
      row.ttl(record.getLong(ttlPosition));
    }
    for (Family family : families) {
      put(record, family, row);
    }
  }

  private void put(RowData record, Family family, Mutations.Row row) {
    List<Column> columns = family.columns();
    RowData values =
        record.isNullAt(family.position())
            ? null
            : record.getRow(family.position(), columns.size());
    for (int i = 0; i < columns.size(); i++) {
      Column column = columns.get(i);
      if (values != null && !values.isNullAt(i)) {
        row.put(family.bytes(), column.qualifier(), column.encoder().encode(values, i));
      } else if (!ignoreNulls) {
        putNull(family, column, row);
      }
    }
  }

  private void putNull(Family family, Column column, Mutations.Row row) {
    switch (onNull.get(column)) {
      case STORE -> row.put(family.bytes(), column.qualifier(), nullOf(column));
      case DELETE -> row.putNull(family.bytes(), column.qualifier());
      default ->
          throw new IllegalArgumentException(
              "Cannot write NULL to the required field "
                  + Declaration.nameOf(family.name(), column.qualifier()));
    }
  }

  private byte[] nullOf(Column column) {
    return column.isString() ? nullString : EMPTY;
  }

  private static void requireMetadata(RowData record, int position, String key) {
    if (record.isNullAt(position)) {
      throw new IllegalArgumentException("Cannot write a row whose metadata '" + key + "' is null");
    }
  }
}
