package io.cellardb.flink.table;

import io.cellardb.client.Values;
import java.io.Serializable;
import java.math.BigDecimal;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.logical.BooleanType;
import org.apache.flink.table.types.logical.DecimalType;
import org.apache.flink.table.types.logical.LogicalType;

/** Lists the row keys that stand for a SQL value, so that a lookup finds what a scan finds. */
@FunctionalInterface
interface KeyForms extends Serializable {
  List<byte[]> list(RowData row, int position);

  static KeyForms of(LogicalType type, FieldEncoder encoder) {
    if (type instanceof DecimalType decimal) {
      return (row, at) ->
          scalesOf(row.getDecimal(at, decimal.getPrecision(), decimal.getScale()).toBigDecimal());
    } else if (type instanceof BooleanType) {
      return (row, at) ->
          (row.getBoolean(at) ? IntStream.range(1, 256) : IntStream.of(0))
              .mapToObj(value -> Values.of((byte) value))
              .toList();
    }
    return (row, at) -> List.of(encoder.encode(row, at));
  }

  /** HBase stores a decimal with its writer's scale, so 1.5 and 1.50 are different keys. */
  private static List<byte[]> scalesOf(BigDecimal value) {
    int least =
        value.signum() == 0 ? -DecimalType.MAX_PRECISION : value.stripTrailingZeros().scale();
    return IntStream.rangeClosed(least, DecimalType.MAX_PRECISION)
        .mapToObj(scale -> Values.of(value.setScale(scale)))
        .toList();
  }
}
