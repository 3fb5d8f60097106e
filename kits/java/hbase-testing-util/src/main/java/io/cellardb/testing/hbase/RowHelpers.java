package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.Waiter;
import org.apache.hadoop.hbase.client.Consistency;
import org.apache.hadoop.hbase.client.Delete;
import org.apache.hadoop.hbase.client.Durability;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.ResultScanner;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.util.Bytes;

/** The methods of HBaseTestingUtility that load, count and delete rows. */
public abstract class RowHelpers extends TableHelpers {
  public static final char FIRST_CHAR = 'a';
  public static final char LAST_CHAR = 'z';
  private static final int LETTERS = LAST_CHAR - FIRST_CHAR + 1;

  /** The keys that {@code loadTable} writes: aaa to zzz. */
  public static final byte[][] ROWS = new byte[LETTERS * LETTERS * LETTERS][];

  static {
    for (int i = 0; i < ROWS.length; i++) {
      ROWS[i] = new byte[] {letter(i / LETTERS / LETTERS), letter(i / LETTERS), letter(i)};
    }
  }

  protected RowHelpers(Configuration conf) {
    super(conf);
  }

  public int loadTable(Table table, byte[] family) throws IOException {
    return loadTable(table, family, true);
  }

  public int loadTable(Table table, byte[] family, boolean writeToWal) throws IOException {
    return loadTable(table, new byte[][] {family}, null, writeToWal);
  }

  public int loadTable(Table table, byte[][] families) throws IOException {
    return loadTable(table, families, null);
  }

  public int loadTable(Table table, byte[][] families, byte[] value) throws IOException {
    return loadTable(table, families, value, true);
  }

  /**
   * Writes {@link #ROWS} and returns their number. A cell's qualifier is its family's name, and its
   * value is the row key if {@code value} is null.
   */
  public int loadTable(Table table, byte[][] families, byte[] value, boolean writeToWal)
      throws IOException {
    List<Put> puts = new ArrayList<>();
    for (byte[] row : ROWS) {
      Put put =
          new Put(row).setDurability(writeToWal ? Durability.USE_DEFAULT : Durability.SKIP_WAL);
      for (byte[] family : families) {
        put.addColumn(family, family, value == null ? row : value);
      }
      puts.add(put);
    }
    table.put(puts);
    return ROWS.length;
  }

  /** Writes rows whose key and value are the numbers from {@code start} to {@code end - 1}. */
  public void loadNumericRows(Table table, byte[] family, int start, int end) throws IOException {
    List<Put> puts = new ArrayList<>();
    for (int i = start; i < end; i++) {
      puts.add(new Put(decimal(i)).addColumn(family, null, decimal(i)));
    }
    table.put(puts);
  }

  /** Throws an AssertionError unless the rows are as {@link #loadNumericRows} wrote them. */
  public void verifyNumericRows(Table table, byte[] family, int start, int end, int replicaId)
      throws IOException {
    for (int i = start; i < end; i++) {
      Result row =
          table.get(
              new Get(decimal(i)).setReplicaId(replicaId).setConsistency(Consistency.TIMELINE));
      if (row.getColumnCells(family, null).size() != 1
          || !Arrays.equals(row.getValue(family, null), decimal(i))) {
        throw new AssertionError("row " + i + " of " + table.getName() + " is wrong: " + row);
      }
    }
  }

  public void deleteNumericRows(Table table, byte[] family, int start, int end) throws IOException {
    List<Delete> deletes = new ArrayList<>();
    for (int i = start; i < end; i++) {
      deletes.add(new Delete(decimal(i)).addFamily(family));
    }
    table.delete(deletes);
  }

  public void loadRandomRows(Table table, byte[] family, int keyLength, int rows)
      throws IOException {
    List<Put> puts = new ArrayList<>();
    for (int i = 0; i < rows; i++) {
      byte[] key = new byte[keyLength];
      ThreadLocalRandom.current().nextBytes(key);
      puts.add(new Put(key).addColumn(family, new byte[] {0}, new byte[] {0}));
    }
    table.put(puts);
  }

  /** Deletes every row with a delete marker, and returns the table. */
  public Table deleteTableData(TableName name) throws IOException {
    Table table = getConnection().getTable(name);
    List<Delete> deletes = new ArrayList<>();
    for (byte[] key : scanKeys(table, new Scan())) {
      deletes.add(new Delete(key));
    }
    table.delete(deletes);
    // A marker would hide a put of the same millisecond, and the caller is about to write.
    Waiter.sleep(conf, 2);
    return table;
  }

  public int countRows(TableName name) throws IOException {
    try (Table table = getConnection().getTable(name)) {
      return count(table);
    }
  }

  /** The public overloads for a Table are static in HBase 3, so the subclasses have them. */
  protected static int count(Table table, Scan scan) throws IOException {
    return scanKeys(table, scan).size();
  }

  protected static int count(Table table, byte[]... families) throws IOException {
    Scan scan = new Scan();
    for (byte[] family : families) {
      scan.addFamily(family);
    }
    return count(table, scan);
  }

  /** Returns the names of the table's regions. */
  public List<byte[]> getMetaTableRows(TableName name) throws IOException {
    return ClusterView.regionNames(getAdmin(), name);
  }

  public List<byte[]> getMetaTableRows() throws IOException {
    try (Table meta = getConnection().getTable(TableName.META_TABLE_NAME)) {
      return scanKeys(meta, new Scan());
    }
  }

  private static List<byte[]> scanKeys(Table table, Scan scan) throws IOException {
    List<byte[]> keys = new ArrayList<>();
    try (ResultScanner scanner = table.getScanner(scan)) {
      for (Result row = scanner.next(); row != null; row = scanner.next()) {
        keys.add(row.getRow());
      }
    }
    return keys;
  }

  private static byte letter(int index) {
    return (byte) (FIRST_CHAR + index % LETTERS);
  }

  private static byte[] decimal(int number) {
    return Bytes.toBytes(Integer.toString(number));
  }
}
