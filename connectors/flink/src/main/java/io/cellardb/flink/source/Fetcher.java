package io.cellardb.flink.source;

import java.io.IOException;
import java.util.List;

/** Fetches the rows of one split, on a thread other than the task's. */
interface Fetcher extends AutoCloseable {
  /** Rows that are emitted together, and the split after them; null if it has ended. */
  record Step(List<CellarRow> rows, CellarSplit rest, Progress progress) {
    Step(List<CellarRow> rows, CellarSplit rest) {
      this(rows, rest, null);
    }
  }

  /**
   * How far the changes have come after a step; the steps of the snapshot have none.
   *
   * @param watermarkMs all later changes have a later commit time
   * @param lagMs how far the feed was behind the clock when the step was fetched
   * @param needsPin the server would not keep this position for long without the pin
   */
  record Progress(long watermarkMs, long lagMs, boolean needsPin) {}

  /** Returns at least one step. It is not called after the step that ends the split. */
  List<Step> fetch() throws IOException;

  /** May be called during a fetch. */
  @Override
  default void close() {}
}
