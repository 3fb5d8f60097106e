package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CellUtil;
import org.apache.hadoop.hbase.CompareOperator;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.KeyValue;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.RetriesExhaustedException;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.filter.BinaryComparator;
import org.apache.hadoop.hbase.filter.ByteArrayComparable;
import org.apache.hadoop.hbase.filter.Filter;
import org.apache.hadoop.hbase.filter.FilterBase;
import org.apache.hadoop.hbase.filter.FilterList;
import org.apache.hadoop.hbase.filter.KeyOnlyFilter;
import org.apache.hadoop.hbase.filter.RowFilter;
import org.apache.hadoop.hbase.filter.SkipFilter;
import org.apache.hadoop.hbase.filter.WhileMatchFilter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Filters and comparators of the test's own, on rows 1 to 6. */
public class OwnFiltersTest {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static Table table;

  /** Does what its mode says: count, hint, transform, replace cells, fail, or have a bug. */
  public static class Own extends FilterBase {
    final char mode;
    int seen;

    public Own(char mode) {
      this.mode = mode;
    }

    public static Own parseFrom(byte[] bytes) {
      return new Own((char) bytes[0]);
    }

    @Override
    public byte[] toByteArray() {
      return new byte[] {(byte) mode};
    }

    @Override
    public ReturnCode filterCell(Cell cell) throws IOException {
      if (mode == 'f') {
        throw new DoNotRetryIOException("own failure");
      }
      if (mode == 'u') {
        throw new IllegalStateException("own bug");
      }
      if (mode == 'h' && ++seen == 2) {
        return ReturnCode.SEEK_NEXT_USING_HINT;
      }
      return mode == 'c' && ++seen % 3 == 0 ? ReturnCode.SKIP : ReturnCode.INCLUDE;
    }

    @Override
    public Cell getNextCellHint(Cell cell) {
      return new KeyValue(new byte[] {(byte) (isReversed() ? 2 : 5)}, Long.MAX_VALUE);
    }

    @Override
    public Cell transformCell(Cell cell) {
      return mode == 't' ? withValue(cell, 7) : cell;
    }

    @Override
    public boolean hasFilterRow() {
      return mode == 'r';
    }

    @Override
    public void filterRowCells(List<Cell> cells) {
      if (mode == 'r') {
        cells.replaceAll(cell -> withValue(cell, 8));
      }
    }

    static Cell withValue(Cell cell, int value) {
      return new KeyValue(CellUtil.cloneRow(cell), Rows.F, Rows.F, new byte[] {(byte) value});
    }
  }

  /** Equals every even byte. Its serialized form is no protobuf message. */
  public static class Even extends ByteArrayComparable {
    public Even() {
      super(new byte[] {-1});
    }

    public static Even parseFrom(byte[] bytes) {
      return new Even();
    }

    @Override
    public byte[] toByteArray() {
      return getValue();
    }

    @Override
    public int compareTo(byte[] value, int offset, int length) {
      return value[offset] % 2;
    }
  }

  @BeforeAll
  static void start() throws Exception {
    UTIL.getConfiguration().setInt("hbase.master.info.port", -1);
    UTIL.getConfiguration().setInt("hbase.regionserver.info.port", -1);
    UTIL.getConfiguration().setInt("hbase.client.retries.number", 3);
    UTIL.startMiniCluster();
    table = UTIL.createTable(Rows.TABLE, Rows.F);
    for (byte row = 1; row <= 6; row++) {
      table.put(new Put(new byte[] {row}).addColumn(Rows.F, Rows.F, new byte[] {0}));
    }
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  static String scan(Filter filter, boolean isReversed) throws IOException {
    List<String> rows = new ArrayList<>();
    for (Result row : table.getScanner(new Scan().setFilter(filter).setReversed(isReversed))) {
      rows.add(row.getRow()[0] + "=" + row.value()[0]);
    }
    return String.join(" ", rows);
  }

  @Test
  void keepsStateAndFollowsHints() throws IOException {
    assertEquals("1=0 2=0 4=0 5=0", scan(new Own('c'), false));
    assertEquals("1=0 2=0", scan(new WhileMatchFilter(new Own('c')), false));
    assertEquals("1=0 5=0 6=0", scan(new Own('h'), false));
    assertEquals("6=0 2=0 1=0", scan(new Own('h'), true));
  }

  @Test
  void changesCellsBesideAComparator() throws IOException {
    Filter even = new RowFilter(CompareOperator.EQUAL, new Even());
    assertEquals("2=7 4=7 6=7", scan(new FilterList(even, new Own('t')), false));
    assertEquals("6=8 4=8 2=8", scan(new FilterList(even, new Own('r')), true));
  }

  @Test
  void runsBesideAKeyOnlyFilter() throws IOException {
    Result row = table.get(get(1, new FilterList(new Own('c'), new KeyOnlyFilter())));
    assertEquals(0, row.value().length);
  }

  @Test
  void runsWithinEitherListAndASkipFilter() throws IOException {
    Filter even = new RowFilter(CompareOperator.EQUAL, new Even());
    Filter first = new RowFilter(CompareOperator.EQUAL, new BinaryComparator(new byte[] {1}));
    assertEquals(
        "1=0 2=0 4=0 6=0",
        scan(new FilterList(FilterList.Operator.MUST_PASS_ONE, first, even), false));
    assertEquals("6=0 5=0 3=0 2=0", scan(new SkipFilter(new Own('c')), true));
  }

  @Test
  void eachGetOfABatchHasItsOwnFilterAndOutcome() {
    Filter even = new RowFilter(CompareOperator.EQUAL, new Even());
    List<Get> gets =
        Arrays.asList(
            get(1, new Own('t')),
            get(2, even),
            get(3, even),
            get(4, new Own('f')),
            get(5, new Own('r')));
    Object[] results = new Object[gets.size()];
    assertThrows(IOException.class, () -> table.batch(gets, results));
    assertEquals(7, ((Result) results[0]).value()[0]);
    assertEquals(0, ((Result) results[1]).value()[0]);
    assertTrue(((Result) results[2]).isEmpty());
    assertTrue(describe((Throwable) results[3]).contains("own failure"));
    assertEquals(8, ((Result) results[4]).value()[0]);
  }

  static Get get(int row, Filter filter) {
    return new Get(new byte[] {(byte) row}).setFilter(filter);
  }

  /** Returns the stack trace with its causes. */
  static String describe(Throwable error) {
    StringWriter text = new StringWriter();
    error.printStackTrace(new PrintWriter(text));
    return text.toString();
  }

  @Test
  void aBugIsRetriedAndThenReported() throws IOException {
    IOException thrown =
        assertThrows(RetriesExhaustedException.class, () -> table.get(get(1, new Own('u'))));
    assertTrue(describe(thrown).contains("IllegalStateException: own bug"), describe(thrown));
    assertEquals("1=0 2=0 4=0 5=0", scan(new Own('c'), false));
  }

  @Test
  void aScanFailsWithTheFiltersException() {
    Scan scan = new Scan().setFilter(new Own('f'));
    IOException thrown =
        assertThrows(DoNotRetryIOException.class, () -> table.getScanner(scan).next());
    assertTrue(describe(thrown).contains("OwnFiltersTest$Own.filterCell"), describe(thrown));
  }

  @Test
  void sendsTheFiltersException() {
    Get get = new Get(new byte[] {1}).setFilter(new Own('f'));
    IOException thrown = assertThrows(DoNotRetryIOException.class, () -> table.get(get));
    assertTrue(thrown.getMessage().contains("own failure"), thrown.getMessage());
  }
}
