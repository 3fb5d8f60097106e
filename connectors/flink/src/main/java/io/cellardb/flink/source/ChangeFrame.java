package io.cellardb.flink.source;

import io.cellardb.client.CellarException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.types.RowKind;

/** A frame of changed rows, as {@code src/server/http/api/bulk/row_changes.ts} specifies it. */
record ChangeFrame(
    long watermark, boolean needsPin, long tso, byte[] lastRow, List<CellarRow> rows) {
  // On the wire.
  private static final byte KIND_ROWS = 1;
  static final byte KIND_ERROR = 2;
  private static final byte KIND_PROGRESS = 3;

  /** Returns the frame with these bytes after its length. Throws if it is malformed. */
  static ChangeFrame parse(byte[] bytes) throws CellarException {
    ByteBuffer frame = ByteBuffer.wrap(bytes);
    byte frameKind = withBytes(frame, 1).get();
    CellarRow.require(frameKind == KIND_ROWS || frameKind == KIND_PROGRESS, "an unknown frame");
    // A server of release 0.2 sends no progress.
    long watermark = frameKind == KIND_PROGRESS ? withBytes(frame, Long.BYTES).getLong() : 0;
    boolean needsPin = frameKind == KIND_PROGRESS && withBytes(frame, 1).get() != 0;
    long tso = withBytes(frame, Long.BYTES).getLong();
    byte[] lastRow = new byte[readLength(frame)];
    frame.get(lastRow);
    List<CellarRow> rows = new ArrayList<>();
    while (frame.hasRemaining()) {
      int oldLength = readLength(frame);
      int oldAt = frame.position();
      int newLength = readLength(frame.position(oldAt + oldLength));
      int newAt = frame.position();
      frame.position(newAt + newLength);
      if (oldLength > 0) {
        RowKind kind = newLength > 0 ? RowKind.UPDATE_BEFORE : RowKind.DELETE;
        rows.add(CellarRow.of(frame, oldAt, oldAt + oldLength, kind, tso));
      }
      if (newLength > 0) {
        RowKind kind = oldLength > 0 ? RowKind.UPDATE_AFTER : RowKind.INSERT;
        rows.add(CellarRow.of(frame, newAt, newAt + newLength, kind, tso));
      }
    }
    return new ChangeFrame(watermark, needsPin, tso, lastRow, rows);
  }

  private static int readLength(ByteBuffer frame) throws CellarException {
    int length = withBytes(frame, Integer.BYTES).getInt();
    withBytes(frame, length);
    return length;
  }

  private static ByteBuffer withBytes(ByteBuffer frame, int count) throws CellarException {
    CellarRow.require(count >= 0 && count <= frame.remaining(), "a frame that is cut off");
    return frame;
  }
}
