package io.cellardb.flink.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.cellardb.client.BinaryResponse;
import io.cellardb.client.CellarException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Follows the changes, and reconnects after the last whole frame. A frame is a step, so a
 * checkpoint falls within a commit only if the commit has thousands of cells.
 */
final class ChangeFetcher implements Fetcher {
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
        int length = ByteBuffer.wrap(stream.read(Integer.BYTES)).getInt();
        CellarRow.require(length > 0, "a frame without a length");
        byte[] frame = stream.read(length);
        bytes += frame.length;
        steps.add(stepOf(frame));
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

  private Step stepOf(byte[] bytes) throws CellarException {
    if (bytes[0] == ChangeFrame.KIND_ERROR) {
      throw stream.errorOf(new String(bytes, 1, bytes.length - 1, UTF_8));
    }
    ChangeFrame frame = ChangeFrame.parse(bytes);
    List<CellarRow> rows = frame.rows();
    if (!settings.ranges().contains(KeyRange.ALL)) {
      rows.removeIf(row -> !KeyRange.contains(settings.ranges(), row.key()));
    }
    split = split.after(frame.tso(), KeyRange.hex(frame.lastRow()));
    long reachedMs = CellarRow.timeOf(Math.max(frame.watermark(), frame.tso()));
    long lagMs = Math.max(0, System.currentTimeMillis() - reachedMs);
    // More commits may follow within that millisecond.
    return new Step(rows, split, new Progress(reachedMs - 1, lagMs, frame.needsPin()));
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
