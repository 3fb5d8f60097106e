package io.cellardb.flink.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.cellardb.client.BinaryResponse;
import io.cellardb.client.CellarException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.types.RowKind;

/**
 * Follows the changes, and reconnects after the last whole frame. A frame is a step, so a
 * checkpoint falls within a commit only if the commit has thousands of cells. The frames are
 * specified in {@code src/server/http/api/bulk/row_changes.ts}.
 */
final class ChangeFetcher implements Fetcher {
  // On the wire.
  private static final byte KIND_ROWS = 1;
  private static final byte KIND_PROGRESS = 3;

  private static final int FETCH_BYTES = 1 << 20;

  private final TableClient client;
  private final SourceSettings settings;
  private CellarSplit split;
  private volatile BinaryResponse stream;
  private volatile boolean isClosed;

  /** An error that came after steps that have yet to be emitted. */
  private CellarException deferred;

  ChangeFetcher(TableClient client, SourceSettings settings, CellarSplit split) {
    this.client = client;
    this.settings = settings;
    this.split = split;
  }

  @Override
  public List<Step> fetch() throws IOException {
    return client.retrying(this::attempt);
  }

  private List<Step> attempt() throws IOException {
    if (deferred != null) {
      throw deferred;
    }
    List<Step> steps = new ArrayList<>();
    try {
      stream = stream == null ? client.follow(split, settings.ignoresTtl()) : stream;
      int bytes = 0;
      do {
        byte[] frame = stream.read(ByteBuffer.wrap(stream.read(Integer.BYTES)).getInt());
        bytes += frame.length;
        steps.add(stepOf(ByteBuffer.wrap(frame)));
      } while (bytes < FETCH_BYTES && stream.hasArrived());
    } catch (CellarException e) {
      disconnect();
      stream = null;
      if (steps.isEmpty()) {
        throw e;
      }
      deferred = e.isRetryable() ? null : e;
    } finally {
      if (isClosed) {
        disconnect();
      }
    }
    return steps;
  }

  private Step stepOf(ByteBuffer frame) throws CellarException {
    byte frameKind = frame.get();
    if (frameKind != KIND_ROWS && frameKind != KIND_PROGRESS) {
      throw stream.errorOf(UTF_8.decode(frame).toString());
    }
    // A server of release 0.2 sends no progress.
    long watermark = frameKind == KIND_PROGRESS ? frame.getLong() : 0;
    boolean needsPin = frameKind == KIND_PROGRESS && frame.get() != 0;
    long tso = frame.getLong();
    byte[] lastRow = new byte[frame.getInt()];
    frame.get(lastRow);
    List<CellarRow> rows = new ArrayList<>();
    while (frame.hasRemaining()) {
      int oldLength = frame.getInt();
      int oldAt = frame.position();
      int newLength = frame.position(oldAt + oldLength).getInt();
      int newAt = frame.position();
      frame.position(newAt + newLength);
      if (oldLength > 0) {
        RowKind kind = newLength > 0 ? RowKind.UPDATE_BEFORE : RowKind.DELETE;
        rows.add(new CellarRow(frame, oldAt, oldAt + oldLength, kind, tso));
      }
      if (newLength > 0) {
        RowKind kind = oldLength > 0 ? RowKind.UPDATE_AFTER : RowKind.INSERT;
        rows.add(new CellarRow(frame, newAt, newAt + newLength, kind, tso));
      }
    }
    if (!settings.ranges().contains(KeyRange.ALL)) {
      rows.removeIf(row -> !KeyRange.contains(settings.ranges(), row.key()));
    }
    split = split.after(tso, KeyRange.hex(lastRow));
    long reachedMs = CellarRow.timeOf(Math.max(watermark, tso));
    long lagMs = Math.max(0, System.currentTimeMillis() - reachedMs);
    // More commits may follow within that millisecond.
    return new Step(rows, split, new Progress(reachedMs - 1, lagMs, needsPin));
  }

  @Override
  public void close() {
    isClosed = true;
    disconnect();
  }

  private void disconnect() {
    BinaryResponse open = stream;
    if (open != null) {
      open.close();
    }
  }
}
