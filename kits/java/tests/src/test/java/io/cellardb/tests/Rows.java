package io.cellardb.tests;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

/** One table, for tests that look at which rows a reset has left. */
final class Rows {
  static final TableName TABLE = TableName.valueOf("rows");
  static final byte[] F = Bytes.toBytes("f");

  private Rows() {}

  /** Adds a row, after creating the table if it is absent. */
  static void add(Connection connection, String key) throws IOException {
    if (!connection.getAdmin().tableExists(TABLE)) {
      connection
          .getAdmin()
          .createTable(
              TableDescriptorBuilder.newBuilder(TABLE)
                  .setColumnFamily(ColumnFamilyDescriptorBuilder.of(F))
                  .build());
    }
    connection.getTable(TABLE).put(new Put(Bytes.toBytes(key)).addColumn(F, F, F));
  }

  /** Returns the keys with spaces between them, or null if there is no table. */
  static String keys(Connection connection) throws IOException {
    if (!connection.getAdmin().tableExists(TABLE)) {
      return null;
    }
    List<String> keys = new ArrayList<>();
    connection.getTable(TABLE).getScanner(F).forEach(row -> keys.add(Bytes.toString(row.getRow())));
    return String.join(" ", keys);
  }
}
