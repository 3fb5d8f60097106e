package io.cellardb.testing.callbacks;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.KeyValue;
import org.apache.hadoop.hbase.filter.ByteArrayComparable;
import org.apache.hadoop.hbase.filter.Filter;

/** The filters and comparators that a server has opened, and the operations on them. */
final class UserObjects {
  private static final byte RELEASE = 0;
  private static final byte OPEN_COMPARATOR = 1;
  private static final byte COMPARE = 2;
  private static final byte OPEN_FILTER = 3;
  private static final byte RESET = 4;
  private static final byte FILTER_ROW_KEY = 5;
  private static final byte FILTER_CELL = 6;
  private static final byte TRANSFORM_CELL = 7;
  private static final byte NEXT_CELL_HINT = 8;
  private static final byte FILTER_ROW_CELLS = 9;
  private static final byte FILTER_ROW = 10;
  private static final byte IS_ESSENTIAL = 11;

  /** HBase's ReturnCodes, in the order of the server's numbers. */
  private static final List<String> CODES =
      Arrays.asList(
          "INCLUDE",
          "INCLUDE_AND_NEXT_COL",
          "INCLUDE_AND_SEEK_NEXT_ROW",
          "SKIP",
          "NEXT_COL",
          "NEXT_ROW",
          "SEEK_NEXT_USING_HINT");

  /** Concurrent, because a call that has timed out may go on beside later ones. */
  private final Map<Integer, Object> byId = new ConcurrentHashMap<>();

  private final Set<Integer> ofScans = ConcurrentHashMap.newKeySet();

  boolean isOfScan(int id) {
    return ofScans.contains(id);
  }

  /** Returns the operation's result. Throws what the user's code throws. */
  byte[] run(byte operation, int id, ByteBuffer in) throws IOException {
    ByteArrayOutputStream result = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(result);
    if (operation == RELEASE) {
      while (in.hasRemaining()) {
        int released = in.getInt();
        byId.remove(released);
        ofScans.remove(released);
      }
    } else if (operation == OPEN_COMPARATOR) {
      ByteArrayComparable comparator = (ByteArrayComparable) AnyHBase.parse("Comparator", rest(in));
      byId.put(id, comparator);
      out.writeBoolean(comparator.getValue() == null || comparator.getValue().length == 0);
    } else if (operation == COMPARE) {
      byte[] value = rest(in);
      ByteArrayComparable comparator = (ByteArrayComparable) byId.get(id);
      out.writeByte(Integer.signum(comparator.compareTo(value, 0, value.length)));
    } else {
      Filter filter = operation == OPEN_FILTER ? open(id, in) : (Filter) byId.get(id);
      runFilter(operation, filter, in, out);
      out.writeBoolean(filter.filterAllRemaining());
    }
    return result.toByteArray();
  }

  private Filter open(int id, ByteBuffer in) throws IOException {
    boolean isReversed = in.get() == 1;
    boolean isScan = in.get() == 1;
    Filter filter = (Filter) AnyHBase.parse("Filter", rest(in));
    if (isReversed) {
      filter.setReversed(true);
    }
    if (isScan) {
      ofScans.add(id);
    }
    byId.put(id, filter);
    return filter;
  }

  private static void runFilter(byte operation, Filter filter, ByteBuffer in, DataOutputStream out)
      throws IOException {
    switch (operation) {
      case OPEN_FILTER:
        out.writeBoolean(filter.hasFilterRow());
        break;
      case RESET:
        filter.reset();
        break;
      case FILTER_ROW_KEY:
        out.writeBoolean(AnyHBase.filterRowKey(filter, readCell(in, in.remaining())));
        break;
      case FILTER_CELL:
        out.write(CODES.indexOf(AnyHBase.filterCell(filter, readCell(in, in.remaining())).name()));
        break;
      case TRANSFORM_CELL:
        out.write(AnyHBase.encode(filter.transformCell(readCell(in, in.remaining()))));
        break;
      case NEXT_CELL_HINT:
        Cell hint = filter.getNextCellHint(readCell(in, in.remaining()));
        out.write(hint == null || hint.getRowLength() == 0 ? new byte[0] : AnyHBase.encode(hint));
        break;
      case FILTER_ROW_CELLS:
        filterRowCells(filter, in, out);
        break;
      case FILTER_ROW:
        out.writeBoolean(filter.filterRow());
        break;
      case IS_ESSENTIAL:
        out.writeBoolean(filter.isFamilyEssential(rest(in)));
        break;
      default:
        throw new IllegalArgumentException("the server is newer than the kit: call " + operation);
    }
  }

  private static void filterRowCells(Filter filter, ByteBuffer in, DataOutputStream out)
      throws IOException {
    List<Cell> cells = new ArrayList<>();
    while (in.hasRemaining()) {
      cells.add(readCell(in, in.getInt()));
    }
    filter.filterRowCells(cells);
    for (Cell cell : cells) {
      byte[] bytes = AnyHBase.encode(cell);
      out.writeInt(bytes.length);
      out.write(bytes);
    }
  }

  private static Cell readCell(ByteBuffer in, int length) {
    byte[] bytes = new byte[length];
    in.get(bytes);
    return new KeyValue(bytes, 0, length);
  }

  private static byte[] rest(ByteBuffer in) {
    byte[] bytes = new byte[in.remaining()];
    in.get(bytes);
    return bytes;
  }
}
