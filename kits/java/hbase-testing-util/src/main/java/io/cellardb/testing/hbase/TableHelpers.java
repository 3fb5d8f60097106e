package io.cellardb.testing.hbase;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.util.Bytes;

/** The methods of HBaseTestingUtility that empty and delete tables, and its split keys. */
public abstract class TableHelpers extends WaitHelpers {
  /** Start keys of 25 regions: the empty key, then bbb to yyy. */
  public static final byte[][] KEYS = tripleLetters('y', true);

  /** The split keys of {@code createMultiRegionTable}: bbb to zzz. */
  public static final byte[][] KEYS_FOR_HBA_CREATE_TABLE = tripleLetters('z', false);

  public static final byte[][] COLUMNS =
      Bytes.toByteArrays(new String[] {"colfamily11", "colfamily21", "colfamily31"});

  TableHelpers(Configuration conf) {
    super(conf);
  }

  /** Disables and deletes the table. Throws TableNotFoundException if there is none. */
  public void deleteTable(TableName name) throws IOException {
    disableIfEnabled(name);
    getAdmin().deleteTable(name);
  }

  public void deleteTableIfAny(TableName name) throws IOException {
    if (getAdmin().tableExists(name)) {
      deleteTable(name);
    }
  }

  public Table truncateTable(TableName name) throws IOException {
    return truncateTable(name, false);
  }

  public Table truncateTable(TableName name, boolean preserveRegions) throws IOException {
    disableIfEnabled(name);
    getAdmin().truncateTable(name, preserveRegions);
    return getConnection().getTable(name);
  }

  private void disableIfEnabled(TableName name) throws IOException {
    if (getAdmin().isTableEnabled(name)) {
      getAdmin().disableTable(name);
    }
  }

  /** Returns split keys that divide the range from aaaaa to zzzzz evenly. */
  protected static byte[][] evenSplitKeys(TableName name, int regions) throws IOException {
    if (regions < 3) {
      throw new IOException(
          "cannot create " + name + " with " + regions + " regions: ask for 3 or more");
    }
    return Bytes.split(Bytes.toBytes("aaaaa"), Bytes.toBytes("zzzzz"), regions - 3);
  }

  private static byte[][] tripleLetters(char last, boolean startsEmpty) {
    List<byte[]> keys = new ArrayList<>();
    if (startsEmpty) {
      keys.add(new byte[0]);
    }
    for (byte letter = 'b'; letter <= last; letter++) {
      keys.add(new byte[] {letter, letter, letter});
    }
    return keys.toArray(new byte[0][]);
  }
}
