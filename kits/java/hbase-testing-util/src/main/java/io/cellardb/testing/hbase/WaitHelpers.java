package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.Waiter;

/** The methods of HBaseTestingUtility that wait. At the time limit they throw an AssertionError. */
public abstract class WaitHelpers extends ClusterHelpers {
  private static final long TIMEOUT_MS = 60_000;

  WaitHelpers(Configuration conf) {
    super(conf);
  }

  // The base class may be that of hbase-common's test jar, which in HBase 1 has no waitFor.
  @Override
  public <E extends Exception> long waitFor(long timeoutMs, Waiter.Predicate<E> predicate)
      throws E {
    return Waiter.waitFor(conf, timeoutMs, predicate);
  }

  @Override
  public <E extends Exception> long waitFor(
      long timeoutMs, long intervalMs, Waiter.Predicate<E> predicate) throws E {
    return Waiter.waitFor(conf, timeoutMs, intervalMs, predicate);
  }

  @Override
  public <E extends Exception> long waitFor(
      long timeoutMs, long intervalMs, boolean failIfTimeout, Waiter.Predicate<E> predicate)
      throws E {
    return Waiter.waitFor(conf, timeoutMs, intervalMs, failIfTimeout, predicate);
  }

  public Waiter.Predicate<IOException> predicateTableEnabled(TableName table) {
    return () -> getAdmin().tableExists(table) && getAdmin().isTableEnabled(table);
  }

  public Waiter.Predicate<IOException> predicateTableDisabled(TableName table) {
    return () -> getAdmin().isTableDisabled(table);
  }

  public Waiter.Predicate<IOException> predicateTableAvailable(TableName table) {
    return () -> getAdmin().tableExists(table) && getAdmin().isTableAvailable(table);
  }

  public void waitTableAvailable(TableName table) throws InterruptedException, IOException {
    waitTableAvailable(table, TIMEOUT_MS);
  }

  public void waitTableAvailable(TableName table, long timeoutMs)
      throws InterruptedException, IOException {
    waitFor(timeoutMs, predicateTableAvailable(table));
  }

  public void waitTableAvailable(byte[] table, long timeoutMs)
      throws InterruptedException, IOException {
    waitTableAvailable(TableName.valueOf(table), timeoutMs);
  }

  public void waitTableEnabled(TableName table) throws InterruptedException, IOException {
    waitTableEnabled(table, TIMEOUT_MS);
  }

  public void waitTableEnabled(TableName table, long timeoutMs) throws IOException {
    waitFor(timeoutMs, predicateTableEnabled(table));
  }

  public void waitTableEnabled(byte[] table, long timeoutMs)
      throws InterruptedException, IOException {
    waitTableEnabled(TableName.valueOf(table), timeoutMs);
  }

  public void waitTableDisabled(byte[] table) throws InterruptedException, IOException {
    waitTableDisabled(table, TIMEOUT_MS);
  }

  public void waitTableDisabled(TableName table, long timeoutMs)
      throws InterruptedException, IOException {
    waitFor(timeoutMs, predicateTableDisabled(table));
  }

  public void waitTableDisabled(byte[] table, long timeoutMs)
      throws InterruptedException, IOException {
    waitTableDisabled(TableName.valueOf(table), timeoutMs);
  }

  public void waitUntilAllRegionsAssigned(TableName table) throws IOException {
    waitUntilAllRegionsAssigned(table, TIMEOUT_MS);
  }

  public void waitUntilAllRegionsAssigned(TableName table, long timeoutMs) throws IOException {
    waitFor(timeoutMs, predicateTableAvailable(table));
  }

  public void waitUntilAllSystemRegionsAssigned() throws IOException {
    waitUntilNoRegionsInTransition();
  }

  public void waitUntilNoRegionsInTransition() throws IOException {
    waitUntilNoRegionsInTransition(TIMEOUT_MS);
  }

  public void waitUntilNoRegionsInTransition(long timeoutMs) throws IOException {
    waitFor(timeoutMs, () -> !ClusterView.hasRegionsInTransition(getAdmin()));
  }

  /** Polls the condition without a time limit. */
  public static void await(long intervalMs, BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean()) {
      Thread.sleep(intervalMs);
    }
  }
}
