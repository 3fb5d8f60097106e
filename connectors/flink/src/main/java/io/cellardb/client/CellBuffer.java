package io.cellardb.client;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The body of a binary load: HBase KeyValues, each after its length. Integers are big-endian.
 *
 * <pre>
 * u32 cell length, u32 key length, u32 value length,
 * u16 row length, row, u8 family length, family, qualifier, i64 timestamp, u8 type, value,
 * and with a TTL: u16 tags length, u16 tag length, u8 tag type, i64 milliseconds
 * </pre>
 */
public final class CellBuffer {
  /** The timestamp that the server replaces with the time of the commit. */
  public static final long COMMIT_TIME = Long.MAX_VALUE;

  public static final long NO_TTL = 0;

  // On the wire (HBase: KeyValue.Type, TagType).
  private static final byte PUT = 4;
  private static final byte DELETE_COLUMN = 12;
  private static final byte DELETE_FAMILY = 14;
  private static final byte TTL_TAG = 8;
  private static final int TTL_TAGS_SIZE = 13;
  private static final int KEY_OVERHEAD = 12;
  private static final int NOTABLE_CELL_BYTES = 32 << 20;
  private static final byte[] EMPTY = {};

  private ByteBuffer bytes;
  private int count;
  private String largeCell;

  public CellBuffer(int capacityBytes) {
    bytes = ByteBuffer.allocate(capacityBytes);
  }

  /** Throws IllegalArgumentException unless HBase accepts the row key. */
  public static byte[] checkRow(byte[] row) {
    if (row == null || row.length == 0 || row.length > Short.MAX_VALUE) {
      throw new IllegalArgumentException(
          "A row key must have 1 to 32767 bytes, but "
              + (row == null ? "it is null" : "it has " + row.length));
    }
    return row;
  }

  public void put(
      byte[] row, byte[] family, byte[] qualifier, long timestamp, byte[] value, long ttlMs) {
    int tagsSize = ttlMs == NO_TTL ? 0 : TTL_TAGS_SIZE;
    addKey(row, family, qualifier, value.length, tagsSize);
    bytes.putLong(timestamp).put(PUT).put(value);
    if (ttlMs != NO_TTL) {
      bytes.putShort((short) (tagsSize - 2)).putShort((short) (tagsSize - 4));
      bytes.put(TTL_TAG).putLong(ttlMs);
    }
  }

  /** Deletes all versions of a column up to the timestamp. */
  public void deleteColumn(byte[] row, byte[] family, byte[] qualifier, long timestamp) {
    addKey(row, family, qualifier, 0, 0);
    bytes.putLong(timestamp).put(DELETE_COLUMN);
  }

  /** Deletes all columns of a family up to the timestamp. */
  public void deleteFamily(byte[] row, byte[] family, long timestamp) {
    addKey(row, family, EMPTY, 0, 0);
    bytes.putLong(timestamp).put(DELETE_FAMILY);
  }

  public int size() {
    return bytes.position();
  }

  public int cellCount() {
    return count;
  }

  /** Describes a cell for which a server may refuse the whole request unread; null if none. */
  String largeCell() {
    return largeCell;
  }

  byte[] array() {
    return bytes.array();
  }

  /** Makes room for a whole cell and writes it up to its timestamp. */
  private void addKey(byte[] row, byte[] family, byte[] qualifier, int valueSize, int tagsSize) {
    if (family.length == 0 || family.length > Byte.MAX_VALUE) {
      throw new IllegalArgumentException(
          "A family name must have 1 to 127 bytes, but it has " + family.length);
    }
    int keySize = KEY_OVERHEAD + checkRow(row).length + family.length + qualifier.length;
    int cellSize = 8 + keySize + valueSize + tagsSize;
    if (cellSize > NOTABLE_CELL_BYTES) {
      largeCell =
          "a cell of " + cellSize + " bytes in row " + new String(row, StandardCharsets.UTF_8);
    }
    if (bytes.remaining() < 4 + cellSize) {
      int capacity = Math.max(2 * bytes.capacity(), size() + 4 + cellSize);
      bytes = ByteBuffer.allocate(capacity).put(bytes.flip());
    }
    bytes.putInt(cellSize).putInt(keySize).putInt(valueSize);
    bytes.putShort((short) row.length).put(row);
    bytes.put((byte) family.length).put(family).put(qualifier);
    count++;
  }
}
