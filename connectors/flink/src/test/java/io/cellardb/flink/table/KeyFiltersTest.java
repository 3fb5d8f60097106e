package io.cellardb.flink.table;

import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.AND;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.EQUALS;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.GREATER_THAN;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.GREATER_THAN_OR_EQUAL;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.LESS_THAN;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.LESS_THAN_OR_EQUAL;
import static org.apache.flink.table.functions.BuiltInFunctionDefinitions.OR;
import static org.assertj.core.api.Assertions.assertThat;

import io.cellardb.flink.source.KeyRange;
import java.math.BigDecimal;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.function.IntPredicate;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.expressions.FieldReferenceExpression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.ValueLiteralExpression;
import org.apache.flink.table.functions.BuiltInFunctionDefinition;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.junit.jupiter.api.Test;

/** Random filters on a signed key, against their evaluation on every key. */
class KeyFiltersTest {
  private static final ResolvedExpression KEY =
      new FieldReferenceExpression("k", DataTypes.TINYINT(), 0, 0);
  private static final List<BuiltInFunctionDefinition> COMPARISONS =
      List.of(LESS_THAN, LESS_THAN_OR_EQUAL, EQUALS, GREATER_THAN_OR_EQUAL, GREATER_THAN);
  private static final List<IntPredicate> SIGNS =
      List.of(n -> n < 0, n -> n <= 0, n -> n == 0, n -> n >= 0, n -> n > 0);
  private static final double[] VALUES = {-300, -129, -128, -5.5, -1, -0.5, 0, 1, 7.5, 127, 128};

  private final Random random = new Random(1);

  private record Filter(ResolvedExpression expression, IntPredicate passes) {}

  @Test
  void eachPassingKeyLiesInOneRangeAndNoOtherInAny() {
    KeyFilters filters = new KeyFilters("k", LogicalTypeRoot.TINYINT);
    for (int round = 0; round < 1000; round++) {
      Filter filter = filter(round % 4);
      List<KeyRange> ranges = filters.rangesOf(filter.expression);
      for (int key = Byte.MIN_VALUE; key <= Byte.MAX_VALUE; key++) {
        String hex = HexFormat.of().toHexDigits((byte) key);
        long count =
            ranges.stream()
                .filter(range -> range.start().compareTo(hex) <= 0)
                .filter(range -> range.stop().isEmpty() || hex.compareTo(range.stop()) < 0)
                .count();
        assertThat(count)
            .as("%s for %d", filter.expression, key)
            .isEqualTo(filter.passes.test(key) ? 1 : 0);
      }
    }
  }

  private Filter filter(int depth) {
    if (depth > 0) {
      Filter a = filter(depth - 1);
      Filter b = filter(depth - 1);
      return random.nextBoolean()
          ? new Filter(call(AND, a.expression, b.expression), a.passes.and(b.passes))
          : new Filter(call(OR, a.expression, b.expression), a.passes.or(b.passes));
    }
    int which = random.nextInt(COMPARISONS.size());
    BigDecimal value = BigDecimal.valueOf(VALUES[random.nextInt(VALUES.length)]);
    ResolvedExpression literal = new ValueLiteralExpression(value);
    int sign = random.nextBoolean() ? 1 : -1;
    return new Filter(
        call(COMPARISONS.get(which), sign > 0 ? KEY : literal, sign > 0 ? literal : KEY),
        key -> SIGNS.get(which).test(sign * BigDecimal.valueOf(key).compareTo(value)));
  }

  private static ResolvedExpression call(
      BuiltInFunctionDefinition function, ResolvedExpression... operands) {
    return CallExpression.permanent(function, List.of(operands), DataTypes.BOOLEAN());
  }
}
