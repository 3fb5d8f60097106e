package io.cellardb.flink.table;

import io.cellardb.client.Values;
import io.cellardb.flink.source.CellarDeserializer;
import io.cellardb.flink.source.CellarRow;
import io.cellardb.flink.source.JobRecovery;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalTypeFamily;
import org.apache.flink.table.types.logical.RowType;
import org.apache.flink.table.types.logical.RowType.RowField;

/**
 * Reads the projected fields of a row. An absent cell is null, as are those that the sink writes
 * for a null. A NOT NULL column has no such encoding, and must have a cell.
 */
final class RowDataDeserializer implements CellarDeserializer<RowData> {
  private static final long serialVersionUID = 1L;
  static final String TSO = "tso";
  static final String COMMIT_TIME = "commit-time";

  private final Field[] fields;

  /**
   * Decides about a cell that is no value of its declared type.
   *
   * @param readsNull such a cell is null, if its column may be
   * @param recovery null if a restart may read other bytes, as that of a lookup does
   */
  record OnBadCell(boolean readsNull, JobRecovery recovery) implements Serializable {
    RuntimeException failure(RowField field, CellarRow row, String reason) {
      RuntimeException error =
          new IllegalArgumentException(
              "Cannot read %s of row 0x%s as %s: %s"
                  .formatted(
                      field.getName(),
                      HexFormat.of().formatHex(row.key()),
                      field.getType(),
                      reason));
      return recovery == null ? error : recovery.failure(error);
    }
  }

  private interface Field extends Serializable {
    Object read(CellarRow row);
  }

  /**
   * Each path is a position in the physical type, and for one column its position in the family.
   */
  RowDataDeserializer(
      RowType physical,
      int[][] paths,
      List<String> metadata,
      String nullLiteral,
      OnBadCell onBadCell) {
    List<Field> all = new ArrayList<>();
    for (int[] path : paths) {
      RowField top = physical.getFields().get(path[0]);
      if (!(top.getType() instanceof RowType family)) {
        FieldDecoder decoder = FieldDecoder.of(top.getType());
        OnBadCell onBadKey = new OnBadCell(false, onBadCell.recovery());
        all.add(row -> decode(decoder, row.key(), top, row, onBadKey));
        continue;
      }
      Field[] columns =
          family.getFields().stream()
              .map(column -> family.isNullable() ? nullable(column) : column)
              .map(column -> column(top.getName(), column, Values.of(nullLiteral), onBadCell))
              .toArray(Field[]::new);
      all.add(path.length == 1 ? row -> readAll(columns, row) : columns[path[1]]);
    }
    metadata.forEach(key -> all.add(metadata(key)));
    fields = all.toArray(Field[]::new);
  }

  /** The sink writes a null family as null columns, whatever their own types allow. */
  private static RowField nullable(RowField column) {
    return new RowField(column.getName(), column.getType().copy(true));
  }

  /** Returns the {@code family:qualifier} of the columns on the paths. */
  static List<String> columnsOf(RowType physical, int[][] paths) {
    List<String> names = new ArrayList<>();
    for (int[] path : paths) {
      RowField top = physical.getFields().get(path[0]);
      if (top.getType() instanceof RowType family) {
        List<String> all = family.getFieldNames();
        (path.length == 1 ? all : List.of(all.get(path[1])))
            .forEach(qualifier -> names.add(top.getName() + ":" + qualifier));
      }
    }
    return names;
  }

  static Map<String, DataType> metadataTypes() {
    Map<String, DataType> types = new LinkedHashMap<>();
    types.put(TSO, DataTypes.BIGINT().notNull());
    types.put(COMMIT_TIME, DataTypes.TIMESTAMP_LTZ(3).notNull());
    types.put(RowDataSerializer.TIMESTAMP, DataTypes.TIMESTAMP_LTZ(3).notNull());
    return types;
  }

  private static Field metadata(String key) {
    return switch (key) {
      case TSO -> CellarRow::tso;
      case COMMIT_TIME -> row -> TimestampData.fromEpochMillis(row.commitTime());
      default -> row -> TimestampData.fromEpochMillis(row.timestamp());
    };
  }

  private static Field column(
      String familyName, RowField column, byte[] nullLiteral, OnBadCell onBadCell) {
    byte[] family = Values.of(familyName);
    byte[] qualifier = Values.of(column.getName());
    byte[] none =
        column.getType().is(LogicalTypeFamily.CHARACTER_STRING) ? nullLiteral : new byte[0];
    FieldDecoder decoder = FieldDecoder.of(column.getType());
    RowField named = new RowField(familyName + "." + column.getName(), column.getType());
    boolean isNullable = column.getType().isNullable();
    return row -> {
      byte[] value = row.value(family, qualifier);
      if (value == null && !isNullable) {
        throw onBadCell.failure(
            named, row, "the row has no such cell. Declare the column without NOT NULL.");
      }
      return value == null || (isNullable && Arrays.equals(value, none))
          ? null
          : decode(decoder, value, named, row, onBadCell);
    };
  }

  private static Object decode(
      FieldDecoder decoder, byte[] bytes, RowField field, CellarRow row, OnBadCell onBadCell) {
    try {
      return decoder.decode(bytes);
    } catch (IllegalArgumentException e) {
      if (onBadCell.readsNull() && field.getType().isNullable()) {
        return null;
      }
      throw onBadCell.failure(
          field,
          row,
          e.getMessage()
              + ". Declare the type that it was written as, or BYTES;"
              + " 'scan.ignore-parse-errors' reads such cells of nullable columns as null.");
    }
  }

  private static GenericRowData readAll(Field[] fields, CellarRow row) {
    GenericRowData data = new GenericRowData(fields.length);
    for (int i = 0; i < fields.length; i++) {
      data.setField(i, fields[i].read(row));
    }
    return data;
  }

  @Override
  public RowData deserialize(CellarRow row) {
    GenericRowData data = readAll(fields, row);
    data.setRowKind(row.kind());
    return data;
  }
}
