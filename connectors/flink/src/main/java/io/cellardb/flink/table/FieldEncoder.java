package io.cellardb.flink.table;

import io.cellardb.client.Values;
import java.io.Serializable;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;

/** Encodes a SQL value that is not null, as {@code HBaseSerde} of Apache's HBase connector does. */
@FunctionalInterface
interface FieldEncoder extends Serializable {
  byte[] encode(RowData row, int position);

  /** Returns the encoder of a type. Throws ValidationException if it has no encoding. */
  static FieldEncoder of(String column, LogicalType type) {
    return switch (type.getTypeRoot()) {
      case CHAR, VARCHAR -> (row, at) -> row.getString(at).toBytes();
      case BINARY, VARBINARY -> RowData::getBinary;
      case BOOLEAN -> (row, at) -> Values.of(row.getBoolean(at));
      case TINYINT -> (row, at) -> Values.of(row.getByte(at));
      case SMALLINT -> (row, at) -> Values.of(row.getShort(at));
      case INTEGER, DATE, INTERVAL_YEAR_MONTH -> (row, at) -> Values.of(row.getInt(at));
      case BIGINT, INTERVAL_DAY_TIME -> (row, at) -> Values.of(row.getLong(at));
      case FLOAT -> (row, at) -> Values.of(row.getFloat(at));
      case DOUBLE -> (row, at) -> Values.of(row.getDouble(at));
      case DECIMAL -> {
        int precision = LogicalTypeChecks.getPrecision(type);
        int scale = LogicalTypeChecks.getScale(type);
        yield (row, at) -> Values.of(row.getDecimal(at, precision, scale).toBigDecimal());
      }
      case TIME_WITHOUT_TIME_ZONE -> {
        checkMilliseconds(column, type);
        yield (row, at) -> Values.of(row.getInt(at));
      }
      case TIMESTAMP_WITHOUT_TIME_ZONE, TIMESTAMP_WITH_LOCAL_TIME_ZONE -> {
        int precision = checkMilliseconds(column, type);
        yield (row, at) -> Values.of(row.getTimestamp(at, precision).getMillisecond());
      }
      default ->
          throw new ValidationException(
              "Cannot use column "
                  + column
                  + ": type "
                  + type
                  + " has no HBase encoding."
                  + " Cast it to STRING or BYTES.");
    };
  }

  private static int checkMilliseconds(String column, LogicalType type) {
    int precision = LogicalTypeChecks.getPrecision(type);
    if (precision > 3) {
      throw new ValidationException(
          "Cannot use column "
              + column
              + " of type "
              + type
              + ": times are stored in"
              + " milliseconds. Declare a precision of at most 3.");
    }
    return precision;
  }
}
