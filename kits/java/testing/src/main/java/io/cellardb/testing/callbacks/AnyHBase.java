package io.cellardb.testing.callbacks;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.filter.Filter;

/** The calls whose names or owners differ between HBase 1, 2 and 3. */
final class AnyHBase {
  private static final String HBASE = "org.apache.hadoop.hbase.";
  private static final Method FILTER_CELL = find(Filter.class, "filterCell", Cell.class);
  private static final boolean IS_HBASE_1 = FILTER_CELL == null;
  private static final Method FILTER_KEY_VALUE = find(Filter.class, "filterKeyValue", Cell.class);
  private static final Method FILTER_ROW_KEY =
      IS_HBASE_1
          ? find(Filter.class, "filterRowKey", byte[].class, int.class, int.class)
          : find(Filter.class, "filterRowKey", Cell.class);
  private static final Method TYPE_BYTE = findTypeByte();

  private AnyHBase() {}

  /** Parses a "Filter" or "Comparator" message with the client's own code, as a server does. */
  static Object parse(String kind, byte[] message) throws IOException {
    try {
      Class<?> util =
          Class.forName(HBASE + (IS_HBASE_1 ? "" : "shaded.") + "protobuf.ProtobufUtil");
      String protos = util.getPackage().getName() + ".generated." + kind + "Protos$" + kind;
      Class<?> type = Class.forName(protos);
      Object parsed = invoke(type.getMethod("parseFrom", byte[].class), null, (Object) message);
      return invoke(util.getMethod("to" + kind, type), null, parsed);
    } catch (ReflectiveOperationException e) {
      throw new DoNotRetryIOException("cannot parse a " + kind + " with this HBase client", e);
    }
  }

  static Filter.ReturnCode filterCell(Filter filter, Cell cell) throws IOException {
    return (Filter.ReturnCode) invoke(IS_HBASE_1 ? FILTER_KEY_VALUE : FILTER_CELL, filter, cell);
  }

  static boolean filterRowKey(Filter filter, Cell cell) throws IOException {
    Object[] key =
        IS_HBASE_1
            ? new Object[] {cell.getRowArray(), cell.getRowOffset(), (int) cell.getRowLength()}
            : new Object[] {cell};
    return (Boolean) invoke(FILTER_ROW_KEY, filter, key);
  }

  /** Returns the cell as a KeyValue without tags. The last key of a column gets timestamp 0. */
  static byte[] encode(Cell cell) throws IOException {
    int keyLength = 12 + cell.getRowLength() + cell.getFamilyLength() + cell.getQualifierLength();
    return ByteBuffer.allocate(8 + keyLength + cell.getValueLength())
        .putInt(keyLength)
        .putInt(cell.getValueLength())
        .putShort(cell.getRowLength())
        .put(orEmpty(cell.getRowArray()), cell.getRowOffset(), cell.getRowLength())
        .put(cell.getFamilyLength())
        .put(orEmpty(cell.getFamilyArray()), cell.getFamilyOffset(), cell.getFamilyLength())
        .put(
            orEmpty(cell.getQualifierArray()), cell.getQualifierOffset(), cell.getQualifierLength())
        .putLong(Math.max(0, cell.getTimestamp()))
        .put((Byte) invoke(TYPE_BYTE, cell))
        .put(valueOf(cell))
        .array();
  }

  /** A cell that is only a key may throw when it is asked for its value's array. */
  private static ByteBuffer valueOf(Cell cell) {
    return cell.getValueLength() == 0
        ? ByteBuffer.allocate(0)
        : ByteBuffer.wrap(cell.getValueArray(), cell.getValueOffset(), cell.getValueLength());
  }

  private static byte[] orEmpty(byte[] bytes) {
    return bytes == null ? new byte[0] : bytes;
  }

  /** From 3.0.0-beta-2 on, only ExtendedCell has the method. Before, not every cell is one. */
  private static Method findTypeByte() {
    Method ofCell = find(Cell.class, "getTypeByte");
    try {
      return ofCell != null ? ofCell : find(Class.forName(HBASE + "ExtendedCell"), "getTypeByte");
    } catch (ClassNotFoundException e) {
      throw new IllegalStateException("cannot read a cell's type with this HBase client", e);
    }
  }

  private static Method find(Class<?> owner, String name, Class<?>... parameters) {
    try {
      return owner.getMethod(name, parameters);
    } catch (NoSuchMethodException e) {
      return null;
    }
  }

  private static Object invoke(Method method, Object target, Object... arguments)
      throws IOException {
    try {
      return method.invoke(target, arguments);
    } catch (IllegalAccessException e) {
      throw new DoNotRetryIOException(e);
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Error) {
        throw (Error) e.getCause();
      }
      if (e.getCause() instanceof IOException) {
        throw (IOException) e.getCause();
      }
      if (e.getCause() instanceof RuntimeException) {
        throw (RuntimeException) e.getCause();
      }
      throw new IOException(e.getCause().getMessage(), e.getCause());
    }
  }
}
