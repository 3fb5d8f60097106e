package io.cellardb.flink.source;

import java.io.IOException;
import java.util.List;

/** Fetches the rows of one split, on a thread other than the task's. */
interface Fetcher extends AutoCloseable {
  /** Rows that are emitted together, and the split after them; null if it has ended. */
  record Step(List<CellarRow> rows, CellarSplit rest) {}

  /** Returns at least one step. It is not called after the step that ends the split. */
  List<Step> fetch() throws IOException;

  /** May be called during a fetch. */
  @Override
  default void close() {}
}
