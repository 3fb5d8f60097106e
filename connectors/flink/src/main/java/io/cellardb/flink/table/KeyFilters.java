package io.cellardb.flink.table;

import io.cellardb.client.Values;
import io.cellardb.flink.source.KeyRange;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.expressions.FieldReferenceExpression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.ValueLiteralExpression;
import org.apache.flink.table.functions.BuiltInFunctionDefinitions;
import org.apache.flink.table.functions.FunctionDefinition;
import org.apache.flink.table.types.logical.LogicalTypeRoot;

/**
 * Finds key ranges that hold all rows which pass a filter; Flink still applies the filter. Keys of
 * other types than those here are not narrowed: equal DECIMAL, FLOAT and DOUBLE values have several
 * encodings, CHAR is padded, and the literals of TIME and TIMESTAMP_LTZ reach a source inexactly.
 */
final class KeyFilters {
  static final List<KeyRange> ALL = List.of(KeyRange.ALL);

  /** The keys that pass a comparison with a value. */
  private record Passing(boolean below, boolean equal, boolean above) {}

  private static final Map<FunctionDefinition, Passing> COMPARISONS =
      Map.of(
          BuiltInFunctionDefinitions.EQUALS, new Passing(false, true, false),
          BuiltInFunctionDefinitions.LESS_THAN, new Passing(true, false, false),
          BuiltInFunctionDefinitions.LESS_THAN_OR_EQUAL, new Passing(true, true, false),
          BuiltInFunctionDefinitions.GREATER_THAN, new Passing(false, false, true),
          BuiltInFunctionDefinitions.GREATER_THAN_OR_EQUAL, new Passing(false, true, true));

  private final String name;
  private final LogicalTypeRoot type;

  KeyFilters(String keyName, LogicalTypeRoot keyType) {
    name = keyName;
    type = keyType;
  }

  List<KeyRange> rangesOf(ResolvedExpression filter) {
    if (!(filter instanceof CallExpression call)) {
      return ALL;
    }
    FunctionDefinition function = call.getFunctionDefinition();
    List<ResolvedExpression> operands = call.getResolvedChildren();
    if (function == BuiltInFunctionDefinitions.AND) {
      return operands.stream().map(this::rangesOf).reduce(ALL, KeyRange::intersection);
    } else if (function == BuiltInFunctionDefinitions.OR) {
      return KeyRange.union(operands.stream().flatMap(one -> rangesOf(one).stream()).toList());
    } else if (operands.size() != 2) {
      return ALL;
    }
    boolean isKeyFirst = isKey(operands.get(0));
    if (!isKey(operands.get(isKeyFirst ? 0 : 1))
        || !(operands.get(isKeyFirst ? 1 : 0) instanceof ValueLiteralExpression literal)) {
      return ALL;
    }
    Object value = literal.getValueAs(Object.class).orElse(null);
    if (function == BuiltInFunctionDefinitions.LIKE && isKeyFirst) {
      return like(value);
    }
    Passing passing = COMPARISONS.get(function);
    if (passing == null) {
      return ALL;
    }
    Passing mirrored = new Passing(passing.above, passing.equal, passing.below);
    return KeyRange.union(compare(isKeyFirst ? passing : mirrored, value));
  }

  private boolean isKey(ResolvedExpression operand) {
    return operand instanceof FieldReferenceExpression field && field.getName().equals(name);
  }

  private List<KeyRange> like(Object pattern) {
    if (type != LogicalTypeRoot.VARCHAR || !(pattern instanceof String text)) {
      return ALL;
    }
    String prefix = text.split("[%_\\\\]", 2)[0];
    return sortsAsUtf8(prefix) ? List.of(KeyRange.prefix(Values.of(prefix))) : ALL;
  }

  /** Flink compares some strings by UTF-16, whose order differs from the surrogates on. */
  private static boolean sortsAsUtf8(String text) {
    return text.chars().allMatch(unit -> unit < Character.MIN_SURROGATE);
  }

  private List<KeyRange> compare(Passing passing, Object value) {
    return switch (type) {
      case VARCHAR ->
          value instanceof String text && sortsAsUtf8(text)
              ? unsigned(passing, Values.of(text))
              : ALL;
      case VARBINARY -> value instanceof byte[] bytes ? unsigned(passing, bytes) : ALL;
      case TINYINT -> signed(passing, exactOf(value), Byte.BYTES);
      case SMALLINT -> signed(passing, exactOf(value), Short.BYTES);
      case INTEGER -> signed(passing, exactOf(value), Integer.BYTES);
      case BIGINT -> signed(passing, exactOf(value), Long.BYTES);
      case DATE ->
          value instanceof LocalDate date
              ? signed(passing, BigDecimal.valueOf(date.toEpochDay()), Integer.BYTES)
              : ALL;
      case TIMESTAMP_WITHOUT_TIME_ZONE ->
          value instanceof LocalDateTime time ? signed(passing, millisOf(time), Long.BYTES) : ALL;
      default -> ALL;
    };
  }

  /** Returns null for an approximate number, to which Flink would round the key. */
  private static BigDecimal exactOf(Object value) {
    boolean isExact =
        value instanceof Number && !(value instanceof Float || value instanceof Double);
    return isExact ? new BigDecimal(value.toString()) : null;
  }

  private static BigDecimal millisOf(LocalDateTime time) {
    BigDecimal seconds = BigDecimal.valueOf(time.toEpochSecond(ZoneOffset.UTC));
    return seconds.add(BigDecimal.valueOf(time.getNano(), 9)).movePointRight(3);
  }

  private static List<KeyRange> unsigned(Passing passing, byte[] value) {
    List<KeyRange> ranges = new ArrayList<>();
    if (passing.below && value.length > 0) {
      ranges.add(KeyRange.of(new byte[0], value));
    }
    if (passing.equal) {
      ranges.add(KeyRange.closed(value, value));
    }
    if (passing.above) {
      ranges.add(KeyRange.above(value));
    }
    return ranges;
  }

  /** In two's complement the negative keys follow the others, each half in its own order. */
  private static List<KeyRange> signed(Passing passing, BigDecimal value, int size) {
    if (value == null) {
      return ALL;
    }
    BigInteger floor = value.setScale(0, RoundingMode.FLOOR).toBigInteger();
    BigInteger ceiling = value.setScale(0, RoundingMode.CEILING).toBigInteger();
    BigInteger min = BigInteger.ONE.shiftLeft(8 * size - 1).negate();
    BigInteger max = min.not();
    BigInteger low = passing.equal ? ceiling : floor.add(BigInteger.ONE);
    BigInteger high = passing.equal ? floor : ceiling.subtract(BigInteger.ONE);
    low = passing.below ? min : low.max(min);
    high = passing.above ? max : high.min(max);
    List<KeyRange> ranges = new ArrayList<>();
    addSigned(ranges, low.max(BigInteger.ZERO), high, size);
    addSigned(ranges, low, high.min(BigInteger.ONE.negate()), size);
    return ranges;
  }

  private static void addSigned(List<KeyRange> ranges, BigInteger low, BigInteger high, int size) {
    if (low.compareTo(high) <= 0) {
      ranges.add(KeyRange.closed(bytesOf(low, size), bytesOf(high, size)));
    }
  }

  private static byte[] bytesOf(BigInteger value, int size) {
    return Arrays.copyOfRange(Values.of(value.longValueExact()), Long.BYTES - size, Long.BYTES);
  }
}
