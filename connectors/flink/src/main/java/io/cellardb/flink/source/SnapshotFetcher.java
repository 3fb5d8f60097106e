package io.cellardb.flink.source;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Fetches a range of the snapshot, page by page. */
final class SnapshotFetcher implements Fetcher {
  /** A checkpoint can begin after so many rows. */
  private static final int STEP_ROWS = 128;

  private final TableClient client;
  private final Duration lease;
  private CellarSplit split;
  private long rowsLeft;

  SnapshotFetcher(TableClient client, Duration lease, CellarSplit split, long limit) {
    this.client = client;
    this.lease = lease;
    this.split = split;
    rowsLeft = limit;
  }

  @Override
  public List<Step> fetch() throws IOException {
    if (rowsLeft <= 0) {
      return List.of(new Step(List.of(), null));
    }
    TableClient.Page page = client.pinnedPage(split.position(), lease, split.range(), rowsLeft);
    List<CellarRow> rows = page.rows();
    rowsLeft -= rows.size();
    List<Step> steps = new ArrayList<>();
    int from = 0;
    for (; from + STEP_ROWS < rows.size(); from += STEP_ROWS) {
      String next = KeyRange.hex(rows.get(from + STEP_ROWS).key());
      KeyRange rest = new KeyRange(next, split.range().stop());
      steps.add(new Step(rows.subList(from, from + STEP_ROWS), split.withRange(rest)));
    }
    split = page.rest() == null ? null : split.withRange(page.rest());
    steps.add(new Step(rows.subList(from, rows.size()), split));
    return steps;
  }
}
