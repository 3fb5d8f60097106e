package io.cellardb.flink.source;

import io.cellardb.client.CellarException;
import io.cellardb.client.Values;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.flink.types.RowKind;

/**
 * The newest cell of each column of a row. It is a view of a whole response, whose layout {@link
 * io.cellardb.client.CellBuffer} describes, so keep the values and not the row.
 */
public final class CellarRow {
  /** A cell's own length, and those of its key, value and row, precede the row. */
  private static final int KEY_LENGTH_AT = 4;

  private static final int VALUE_LENGTH_AT = 8;
  private static final int KEY_AT = 12;
  private static final int ROW_AT = 14;
  private static final int TIMESTAMP_AND_TYPE_SIZE = 9;
  private static final int LOGICAL_BITS = 18;

  private final ByteBuffer block;
  private final int from;
  private final int to;
  private final RowKind kind;
  private final long tso;

  /** Columns are mostly asked for in their order, so a search starts after the last hit. */
  private int searchAt;

  private CellarRow(ByteBuffer block, int from, int to, RowKind kind, long tso) {
    this.block = block;
    this.from = from;
    this.to = to;
    this.kind = kind;
    this.tso = tso;
    searchAt = from;
  }

  /** Returns the row with the cells in {@code block[from, to)}. Throws if one is malformed. */
  static CellarRow of(ByteBuffer block, int from, int to, RowKind kind, long tso)
      throws CellarException {
    checkCells(block, from, to);
    return new CellarRow(block, from, to, kind, tso);
  }

  private static void checkCells(ByteBuffer block, int from, int to) throws CellarException {
    for (int at = from; at < to; at += Integer.BYTES + block.getInt(at)) {
      require(to - at > ROW_AT && isWhole(block, at, to), "a malformed cell");
    }
  }

  private static boolean isWhole(ByteBuffer block, int at, int to) {
    long end = at + Integer.BYTES + Integer.toUnsignedLong(block.getInt(at));
    long keyEnd = at + KEY_AT + Integer.toUnsignedLong(block.getInt(at + KEY_LENGTH_AT));
    long valueEnd = keyEnd + Integer.toUnsignedLong(block.getInt(at + VALUE_LENGTH_AT));
    int rowEnd = at + ROW_AT + block.getShort(at + KEY_AT);
    long columnBytes = keyEnd - TIMESTAMP_AND_TYPE_SIZE - rowEnd;
    return end <= to
        && valueEnd <= end
        && rowEnd > at + ROW_AT
        && columnBytes > 0
        && block.get(rowEnd) >= 0
        && block.get(rowEnd) < columnBytes;
  }

  /** Throws an error that is not retryable, and says what the server has sent, unless it holds. */
  static void require(boolean holds, String what) throws CellarException {
    if (!holds) {
      throw new CellarException("MALFORMED_RESPONSE", false, "The server has sent " + what, null);
    }
  }

  /** Cuts a cell block into its rows, as inserts. Throws if a cell is malformed. */
  static List<CellarRow> allOf(byte[] bytes, long tso) throws CellarException {
    ByteBuffer block = ByteBuffer.wrap(bytes);
    checkCells(block, 0, bytes.length);
    List<CellarRow> rows = new ArrayList<>();
    for (int first = 0, at = 0; first < bytes.length; first = at) {
      int keyEnd = ROW_AT + block.getShort(first + KEY_AT);
      do {
        at += Integer.BYTES + block.getInt(at);
      } while (at + keyEnd < bytes.length
          && Arrays.equals(bytes, first + KEY_AT, first + keyEnd, bytes, at + KEY_AT, at + keyEnd));
      rows.add(new CellarRow(block, first, at, RowKind.INSERT, tso));
    }
    return rows;
  }

  /** Returns INSERT, or for a change also UPDATE_BEFORE, UPDATE_AFTER or DELETE. */
  public RowKind kind() {
    return kind;
  }

  /** Returns the TSO of the change's commit, or the one as of which the row was read. */
  public long tso() {
    return tso;
  }

  /** Returns the time of {@link #tso}, in epoch milliseconds. */
  public long commitTime() {
    return timeOf(tso);
  }

  static long timeOf(long tso) {
    return tso >>> LOGICAL_BITS;
  }

  int sizeBytes() {
    return to - from;
  }

  public byte[] key() {
    return Arrays.copyOfRange(block.array(), from + ROW_AT, familyAt(from) - 1);
  }

  /** Returns a column's value, or null if the row has none. */
  public byte[] value(String family, String qualifier) {
    return value(Values.of(family), Values.of(qualifier));
  }

  /** Returns a column's value, or null if the row has none. */
  public byte[] value(byte[] family, byte[] qualifier) {
    int at = searchAt;
    do {
      int next = after(at) < to ? after(at) : from;
      if (isColumn(at, family, qualifier)) {
        searchAt = next;
        return valueOf(at);
      }
      at = next;
    } while (at != searchAt);
    return null;
  }

  /** Returns the newest timestamp of its cells. */
  public long timestamp() {
    long newest = 0;
    for (int at = from; at < to; at = after(at)) {
      newest = Math.max(newest, block.getLong(timestampAt(at)));
    }
    return newest;
  }

  /** A column with its value. */
  public record Cell(byte[] family, byte[] qualifier, long timestamp, byte[] value) {}

  /** Returns all cells, in no particular order. */
  public List<Cell> cells() {
    List<Cell> cells = new ArrayList<>();
    for (int at = from; at < to; at = after(at)) {
      byte[] family = Arrays.copyOfRange(block.array(), familyAt(at), qualifierAt(at));
      byte[] qualifier = Arrays.copyOfRange(block.array(), qualifierAt(at), timestampAt(at));
      cells.add(new Cell(family, qualifier, block.getLong(timestampAt(at)), valueOf(at)));
    }
    return cells;
  }

  private boolean isColumn(int at, byte[] family, byte[] qualifier) {
    byte[] bytes = block.array();
    int qualifierAt = qualifierAt(at);
    return Arrays.equals(bytes, qualifierAt, timestampAt(at), qualifier, 0, qualifier.length)
        && Arrays.equals(bytes, familyAt(at), qualifierAt, family, 0, family.length);
  }

  private byte[] valueOf(int at) {
    int valueAt = timestampAt(at) + TIMESTAMP_AND_TYPE_SIZE;
    return Arrays.copyOfRange(block.array(), valueAt, valueAt + block.getInt(at + VALUE_LENGTH_AT));
  }

  private int after(int at) {
    return at + Integer.BYTES + block.getInt(at);
  }

  private int familyAt(int at) {
    return at + ROW_AT + block.getShort(at + KEY_AT) + 1;
  }

  private int qualifierAt(int at) {
    int familyAt = familyAt(at);
    return familyAt + block.get(familyAt - 1);
  }

  private int timestampAt(int at) {
    return at + KEY_AT + block.getInt(at + KEY_LENGTH_AT) - TIMESTAMP_AND_TYPE_SIZE;
  }
}
