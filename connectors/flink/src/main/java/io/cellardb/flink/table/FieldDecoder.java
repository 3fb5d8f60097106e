package io.cellardb.flink.table;

import java.io.Serializable;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import org.apache.flink.table.data.DecimalData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.types.logical.DecimalType;
import org.apache.flink.table.types.logical.LogicalType;

/** The inverse of {@link FieldEncoder}, which has refused the types without an encoding. */
@FunctionalInterface
interface FieldDecoder extends Serializable {
  /** Throws IllegalArgumentException for bytes that are no value of the type. */
  Object decode(byte[] bytes);

  static FieldDecoder of(LogicalType type) {
    return switch (type.getTypeRoot()) {
      case CHAR, VARCHAR -> StringData::fromBytes;
      case BINARY, VARBINARY -> bytes -> bytes;
      case BOOLEAN -> bytes -> sized(bytes, 1).get() != 0;
      case TINYINT -> bytes -> sized(bytes, 1).get();
      case SMALLINT -> bytes -> sized(bytes, Short.BYTES).getShort();
      case INTEGER, DATE, INTERVAL_YEAR_MONTH, TIME_WITHOUT_TIME_ZONE ->
          bytes -> sized(bytes, Integer.BYTES).getInt();
      case BIGINT, INTERVAL_DAY_TIME -> bytes -> sized(bytes, Long.BYTES).getLong();
      case FLOAT -> bytes -> sized(bytes, Float.BYTES).getFloat();
      case DOUBLE -> bytes -> sized(bytes, Double.BYTES).getDouble();
      case DECIMAL -> bytes -> decimalOf(bytes, (DecimalType) type);
      case TIMESTAMP_WITHOUT_TIME_ZONE, TIMESTAMP_WITH_LOCAL_TIME_ZONE ->
          bytes -> TimestampData.fromEpochMillis(sized(bytes, Long.BYTES).getLong());
      default -> throw new IllegalStateException("Type " + type + " has no decoder");
    };
  }

  private static ByteBuffer sized(byte[] bytes, int size) {
    if (bytes.length != size) {
      throw new IllegalArgumentException("it has " + bytes.length + " bytes, not " + size);
    }
    return ByteBuffer.wrap(bytes);
  }

  private static DecimalData decimalOf(byte[] bytes, DecimalType type) {
    // Rounding by a scale that is really text would take hours.
    int scale = bytes.length > Integer.BYTES ? ByteBuffer.wrap(bytes).getInt() : Integer.MAX_VALUE;
    if (scale != (short) scale) {
      throw new IllegalArgumentException("it is not a scale followed by an unscaled value");
    }
    BigInteger unscaled = new BigInteger(bytes, Integer.BYTES, bytes.length - Integer.BYTES);
    BigDecimal value = new BigDecimal(unscaled, scale);
    DecimalData data = DecimalData.fromBigDecimal(value, type.getPrecision(), type.getScale());
    if (data == null) {
      throw new IllegalArgumentException(value + " has too many digits");
    }
    return data;
  }
}
