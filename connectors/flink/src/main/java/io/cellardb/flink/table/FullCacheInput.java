package io.cellardb.flink.table;

import io.cellardb.flink.source.KeyRange;
import io.cellardb.flink.source.Selection;
import io.cellardb.flink.source.TableClient;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.apache.flink.api.common.io.GenericInputFormat;
import org.apache.flink.api.common.io.NonParallelInput;
import org.apache.flink.core.io.GenericInputSplit;
import org.apache.flink.table.data.RowData;

/** Loads the table as of one TSO for {@code 'lookup.cache' = 'FULL'}, which takes no Source. */
final class FullCacheInput extends GenericInputFormat<RowData> implements NonParallelInput {
  private static final long serialVersionUID = 1L;

  private final Selection selection;
  private final RowDataDeserializer deserializer;
  private final KeyRange[] ranges;
  private final Duration lease;
  private transient Queue<RowData> rows;

  FullCacheInput(
      Selection selection,
      RowDataDeserializer deserializer,
      List<KeyRange> ranges,
      Duration lease) {
    this.selection = selection;
    this.deserializer = deserializer;
    this.ranges = ranges.toArray(KeyRange[]::new);
    this.lease = lease;
  }

  @Override
  public void open(GenericInputSplit split) throws IOException {
    rows = new ArrayDeque<>();
    new TableClient(selection)
        .scan(List.of(ranges), lease, row -> rows.add(deserializer.deserialize(row)));
  }

  @Override
  public boolean reachedEnd() {
    return rows.isEmpty();
  }

  @Override
  public RowData nextRecord(RowData reuse) {
    return rows.remove();
  }
}
