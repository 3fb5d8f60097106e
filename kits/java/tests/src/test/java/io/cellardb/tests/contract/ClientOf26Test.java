package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.tests.contract.OwnFiltersTest.Even;
import io.cellardb.tests.contract.OwnFiltersTest.Own;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.hbase.CompareOperator;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.client.CheckAndMutate;
import org.apache.hadoop.hbase.client.CheckAndMutateResult;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.RowMutations;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.filter.Filter;
import org.apache.hadoop.hbase.filter.ValueFilter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Calls that the oldest client lacks: conditions with filters, and query metrics. */
class ClientOf26Test {
  static final HBaseTestingUtility UTIL = new HBaseTestingUtility();
  static final Filter IS_EVEN = new ValueFilter(CompareOperator.EQUAL, new Even());
  static Table table;

  @BeforeAll
  static void start() throws Exception {
    UTIL.getConfiguration().setInt("hbase.master.info.port", -1);
    UTIL.getConfiguration().setInt("hbase.regionserver.info.port", -1);
    UTIL.startMiniCluster();
    table = UTIL.createTable(Rows.TABLE, Rows.F);
  }

  @AfterAll
  static void stop() throws Exception {
    UTIL.shutdownMiniCluster();
  }

  static Put put(char row, int value) {
    return new Put(new byte[] {(byte) row}).addColumn(Rows.F, Rows.F, new byte[] {(byte) value});
  }

  static Get get(char row) {
    return new Get(new byte[] {(byte) row});
  }

  static CheckAndMutate.Builder when(char row, Filter filter) {
    return CheckAndMutate.newBuilder(new byte[] {(byte) row}).ifMatches(filter);
  }

  @Test
  void anOwnClassDecidesACondition() throws IOException {
    table.put(put('a', 2));
    assertTrue(table.checkAndMutate(when('a', IS_EVEN).build(put('a', 3))).isSuccess());
    RowMutations four = RowMutations.of(Arrays.asList(put('a', 4)));
    assertFalse(table.checkAndMutate(when('a', IS_EVEN).build(four)).isSuccess());
    CheckAndMutate failing = when('a', new Own('f')).build(put('a', 5));
    String trace =
        OwnFiltersTest.describe(
            assertThrows(IOException.class, () -> table.checkAndMutate(failing)));
    assertTrue(trace.contains("own failure"), trace);
    assertEquals(3, table.get(get('a')).value()[0]);
    assertTrue(table.checkAndMutate(when('a', new Own('c')).build(four)).isSuccess());
  }

  @Test
  void anOwnClassDecidesEachConditionOfABatch() throws IOException {
    table.put(Arrays.asList(put('b', 1), put('c', 2)));
    List<CheckAndMutateResult> results =
        table.checkAndMutate(
            Arrays.asList(
                when('b', IS_EVEN).build(put('b', 9)), when('c', IS_EVEN).build(put('c', 9))));
    assertFalse(results.get(0).isSuccess());
    assertTrue(results.get(1).isSuccess());
    assertEquals(1, table.get(get('b')).value()[0]);
    assertEquals(9, table.get(get('c')).value()[0]);
  }

  static Get measured(char row) {
    Get get = get(row);
    get.setQueryMetricsEnabled(true);
    return get;
  }

  @Test
  void queryMetricsComeOnRequest() throws IOException {
    table.put(Arrays.asList(put('m', 2), put('n', 2)));
    assertNull(table.get(get('m')).getMetrics());
    assertNotNull(table.get(measured('m')).getMetrics());
    Result[] batch = table.get(Arrays.asList(measured('m'), get('n')));
    assertNotNull(batch[0].getMetrics());
    assertNull(batch[1].getMetrics());
    Scan scan = new Scan().withStartRow(new byte[] {'m'});
    assertNull(table.getScanner(scan).next().getMetrics());
    scan.setQueryMetricsEnabled(true);
    for (Result row : table.getScanner(scan).next(2)) {
      assertNotNull(row.getMetrics());
    }
    assertNull(table.checkAndMutate(when('m', IS_EVEN).build(put('m', 2))).getMetrics());
    CheckAndMutate asking = when('m', IS_EVEN).queryMetricsEnabled(true).build(put('m', 2));
    // As on HBase 2.6.3, a single condition with a filter gets none.
    assertNull(table.checkAndMutate(asking).getMetrics());
  }
}
