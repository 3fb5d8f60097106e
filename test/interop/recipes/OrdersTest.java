import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.util.Bytes;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Uses the JUnit extension of docs/testing-hbase.md: each repetition must start from the fixture. */
class OrdersTest {
  static final TableName ORDERS = TableName.valueOf("orders");
  static final byte[] D = Bytes.toBytes("d");

  @RegisterExtension static Cellar cellar = new Cellar();

  @BeforeAll
  static void createTable() throws Exception {
    try (Connection connection = ConnectionFactory.createConnection(cellar.conf)) {
      connection
          .getAdmin()
          .createTable(
              TableDescriptorBuilder.newBuilder(ORDERS)
                  .setColumnFamily(ColumnFamilyDescriptorBuilder.of(D))
                  .build());
    }
    cellar.keepFixture();
  }

  @RepeatedTest(2)
  void startsEmpty() throws Exception {
    try (Connection connection = ConnectionFactory.createConnection(cellar.conf)) {
      Table table = connection.getTable(ORDERS);
      assertFalse(table.exists(new Get(D)));
      table.put(new Put(D).addColumn(D, D, Bytes.toBytes("tea")));
      assertEquals("tea", Bytes.toString(table.get(new Get(D)).getValue(D, D)));
    }
  }
}
