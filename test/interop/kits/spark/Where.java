import io.cellardb.testing.Cellar;
import java.util.List;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.spark.HBaseContext;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.spark.sql.Encoders;
import org.apache.spark.sql.SparkSession;

/** A `where` of hbase-spark, which by default sends its own filter to the server. */
public class Where {
  static final TableName PEOPLE = TableName.valueOf("people");
  static final byte[] F = {'f'};

  public static void main(String[] none) throws Exception {
    try (Cellar cellar = Cellar.start();
        SparkSession spark =
            SparkSession.builder()
                .master("local[1]")
                .config("spark.ui.enabled", "false")
                .config("spark.driver.host", "127.0.0.1")
                .getOrCreate()) {
      cellar
          .connection()
          .getAdmin()
          .createTable(
              TableDescriptorBuilder.newBuilder(PEOPLE)
                  .setColumnFamily(ColumnFamilyDescriptorBuilder.of(F))
                  .build());
      Table table = cellar.connection().getTable(PEOPLE);
      for (String person : List.of("a Bergen", "b Oslo", "c Bodo", "d Oslo")) {
        byte[][] fields = Bytes.toByteArrays(person.split(" "));
        table.put(new Put(fields[0]).addColumn(F, Bytes.toBytes("city"), fields[1]));
      }
      new HBaseContext(spark.sparkContext(), cellar.configuration(), null);
      List<String> keys =
          spark
              .read()
              .format("org.apache.hadoop.hbase.spark")
              .option("hbase.table", "people")
              .option("hbase.columns.mapping", "id STRING :key, city STRING f:city")
              .load()
              .where("city = 'Oslo'")
              .select("id")
              .as(Encoders.STRING())
              .collectAsList();
      // The kit starts this thread at the server's first call.
      boolean wasCalled =
          Thread.getAllStackTraces().keySet().stream()
              .anyMatch(thread -> thread.getName().equals("cellar-filters"));
      System.out.println((wasCalled ? "pushed down: " : "filtered by Spark: ") + keys);
    }
    System.exit(0);
  }
}
