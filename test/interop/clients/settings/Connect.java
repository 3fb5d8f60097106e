import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;

/** Connects with only the settings NAME=VALUE of its arguments, and uses master and region server. */
public class Connect {
  public static void main(String[] settings) throws Exception {
    Configuration conf = HBaseConfiguration.create();
    conf.setInt("hbase.client.retries.number", 2);
    for (String setting : settings) {
      conf.set(setting.split("=")[0], setting.split("=")[1]);
    }
    byte[] f = {'f'};
    byte[] row = Long.toString(System.nanoTime()).getBytes("UTF-8");
    try (Connection connection = ConnectionFactory.createConnection(conf)) {
      TableName table = connection.getAdmin().listTableNames()[0];
      connection.getTable(table).put(new Put(row).addColumn(f, f, f));
      System.exit(connection.getTable(table).exists(new Get(row)) ? 0 : 1);
    }
  }
}
