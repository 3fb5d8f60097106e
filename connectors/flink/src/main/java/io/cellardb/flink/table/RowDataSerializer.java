package io.cellardb.flink.table;

import io.cellardb.client.Values;
import io.cellardb.flink.CellarSerializer;
import io.cellardb.flink.Mutations;
import io.cellardb.flink.table.TableLayout.Column;
import io.cellardb.flink.table.TableLayout.Family;
import java.util.List;
import org.apache.flink.table.data.RowData;
import org.apache.flink.types.RowKind;

/**
 * Writes a changelog row. As in Apache's HBase connector, a null is an empty value, or the null
 * literal for a string, and a retraction deletes only the declared columns. Families that an
 * INSERT's column list leaves out are not touched.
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
        row.put(family.bytes(), column.qualifier(), column.isString() ? nullString : EMPTY);
      }
    }
  }

  private static void requireMetadata(RowData record, int position, String key) {
    if (record.isNullAt(position)) {
      throw new IllegalArgumentException("Cannot write a row whose metadata '" + key + "' is null");
    }
  }
}
