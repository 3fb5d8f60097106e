import static org.junit.Assert.assertArrayEquals;

import java.lang.management.ManagementFactory;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Table;
import org.junit.Test;

/** A test that runs on HBase's mini cluster and on the kit, and prints the JVM's age at its end. */
public class FirstTest {
  private static final byte[] D = {'d'};

  @Test
  public void putAndGet() throws Exception {
    HBaseTestingUtility utility = new HBaseTestingUtility();
    utility.startMiniCluster();
    try (Table table = utility.createTable(TableName.valueOf("orders"), D)) {
      table.put(new Put(D).addColumn(D, D, D));
      assertArrayEquals(D, table.get(new Get(D)).getValue(D, D));
      System.out.println("\nended after ms " + ManagementFactory.getRuntimeMXBean().getUptime());
    } finally {
      utility.shutdownMiniCluster();
    }
  }
}
