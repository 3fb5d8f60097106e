package org.apache.hadoop.hbase;

import java.util.concurrent.TimeUnit;
import org.apache.hadoop.conf.Configuration;

/** Polls a condition, with the signatures of HBase's class of this name. */
public final class Waiter {
  /** The system property or setting by which all time limits are multiplied. */
  public static final String HBASE_TEST_WAIT_FOR_RATIO = "hbase.test.wait.for.ratio";

  private static final long INTERVAL_MS = 100;

  /** A condition. */
  public interface Predicate<E extends Exception> {
    boolean evaluate() throws E;
  }

  /** A condition that can say why it does not hold. */
  public interface ExplainingPredicate<E extends Exception> extends Predicate<E> {
    String explainFailure() throws E;
  }

  private Waiter() {}

  public static float getWaitForRatio(Configuration conf) {
    String property = System.getProperty(HBASE_TEST_WAIT_FOR_RATIO);
    return property == null
        ? conf.getFloat(HBASE_TEST_WAIT_FOR_RATIO, 1)
        : Float.parseFloat(property);
  }

  public static void sleep(Configuration conf, long ms) {
    try {
      Thread.sleep((long) (getWaitForRatio(conf) * ms));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public static <E extends Exception> long waitFor(
      Configuration conf, long timeoutMs, Predicate<E> predicate) {
    return waitFor(conf, timeoutMs, INTERVAL_MS, true, predicate);
  }

  public static <E extends Exception> long waitFor(
      Configuration conf, long timeoutMs, long intervalMs, Predicate<E> predicate) {
    return waitFor(conf, timeoutMs, intervalMs, true, predicate);
  }

  /**
   * Returns the milliseconds until the condition held. At the time limit or an interrupt it throws
   * an AssertionError, or returns -1 without {@code failIfTimeout}. An exception of the condition
   * is the cause of a RuntimeException.
   */
  public static <E extends Exception> long waitFor(
      Configuration conf,
      long timeoutMs,
      long intervalMs,
      boolean failIfTimeout,
      Predicate<E> predicate) {
    long limitMs = (long) (getWaitForRatio(conf) * (double) timeoutMs);
    long startNs = System.nanoTime();
    while (true) {
      boolean holds = evaluate(predicate);
      long waitedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
      if (holds) {
        return waitedMs;
      }
      if (waitedMs >= limitMs || Thread.currentThread().isInterrupted()) {
        if (failIfTimeout) {
          throw new AssertionError(
              "Waiting timed out after " + waitedMs + " ms" + getExplanation(predicate));
        }
        return -1;
      }
      try {
        Thread.sleep(Math.min(intervalMs, limitMs - waitedMs));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Returns a space and the condition's explanation, or nothing if it has none. */
  public static String getExplanation(Predicate<?> predicate) {
    if (!(predicate instanceof ExplainingPredicate)) {
      return "";
    }
    try {
      return " " + ((ExplainingPredicate<?>) predicate).explainFailure();
    } catch (Exception e) {
      return " (the explanation failed: " + e + ")";
    }
  }

  private static boolean evaluate(Predicate<?> predicate) {
    try {
      return predicate.evaluate();
    } catch (Exception e) {
      throw new RuntimeException(e);
    }
  }
}
