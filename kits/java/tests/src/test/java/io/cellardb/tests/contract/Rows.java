package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

/** One table, for tests that look at which rows a reset or an outage has left. */
public final class Rows {
  public static final TableName TABLE = TableName.valueOf("rows");
  public static final byte[] F = Bytes.toBytes("f");

  private Rows() {}

  /** Adds a row, after creating the table if it is absent. */
  public static void add(Connection connection, String key) throws IOException {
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

  /** Asserts that a new client, which gives up soon, can connect but cannot write. */
  public static void assertOutage(Configuration conf) throws IOException {
    Configuration hasty = new Configuration(conf);
    hasty.setInt("hbase.client.retries.number", 1);
    hasty.setInt("hbase.client.operation.timeout", 3000);
    // A client that does not ask ZooKeeper, as in HBase 3, already fails to connect.
    assertThrows(
        IOException.class,
        () -> {
          try (Connection connection = ConnectionFactory.createConnection(hasty)) {
            connection.getTable(TABLE).put(new Put(Bytes.toBytes("during")).addColumn(F, F, F));
          }
        });
  }

  /** Returns the keys with spaces between them, or null if there is no table. */
  public static String keys(Connection connection) throws IOException {
    if (!connection.getAdmin().tableExists(TABLE)) {
      return null;
    }
    List<String> keys = new ArrayList<>();
    connection.getTable(TABLE).getScanner(F).forEach(row -> keys.add(Bytes.toString(row.getRow())));
    return String.join(" ", keys);
  }
}
