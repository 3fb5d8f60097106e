import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;
import org.apache.hadoop.hbase.io.ImmutableBytesWritable;
import org.apache.hadoop.hbase.mapreduce.TableInputFormat;
import org.apache.hadoop.hbase.mapreduce.TableOutputFormat;
import org.apache.hadoop.mapreduce.Job;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;

/** A Spark job that writes a small table and reads it back: Steps ZOOKEEPER SCRATCH_FOLDER. */
public final class Steps extends Transcript {
  private static final TableName T = TableName.valueOf(PREFIX + "spark");

  public static void main(String[] args) throws Exception {
    Configuration conf = configuration(args[0]);
    conf.set(TableInputFormat.INPUT_TABLE, T.getNameAsString());
    conf.set(TableOutputFormat.OUTPUT_TABLE, T.getNameAsString());
    SparkConf settings = new SparkConf().setMaster("local[1]").setAppName("steps").set("spark.ui.enabled", "false")
        .set("spark.driver.host", "127.0.0.1").set("spark.local.dir", args[1]);
    try (Connection connection = ConnectionFactory.createConnection(conf); JavaSparkContext spark = new JavaSparkContext(settings)) {
      Admin admin = connection.getAdmin();
      if (admin.tableExists(T)) drop(admin);
      admin.createTable(TableDescriptorBuilder.newBuilder(T).setColumnFamily(ColumnFamilyDescriptorBuilder.of("f")).build(),
          new byte[][] { b("r5"), b("s") });
      run("write", () -> write(spark, conf));
      // Spark skips a region whose size is reported as 0.
      ask("rows in memory", () -> count(spark, conf));
      admin.flush(T);
      ask("rows in files", () -> count(spark, conf));
      conf.set(TableInputFormat.SCAN_ROW_START, "r4");
      conf.set(TableInputFormat.SCAN_ROW_STOP, "r6");
      ask("rows of a range", () -> count(spark, conf));
      drop(admin);
    }
    System.exit(0);
  }

  private static void drop(Admin admin) throws Exception {
    admin.disableTable(T);
    admin.deleteTable(T);
  }

  private static void write(JavaSparkContext spark, Configuration conf) throws Exception {
    List<String> rows = new ArrayList<>();
    for (int i = 0; i < 100; i++) rows.add(String.format("r%02d", i));
    Job job = Job.getInstance(conf);
    job.setOutputFormatClass(TableOutputFormat.class);
    spark.parallelize(rows, 2)
        .mapToPair(row -> new Tuple2<>(new ImmutableBytesWritable(), new Put(b(row)).addColumn(b("f"), b("q"), b(row))))
        .saveAsNewAPIHadoopDataset(job.getConfiguration());
  }

  private static long count(JavaSparkContext spark, Configuration conf) {
    return spark.newAPIHadoopRDD(conf, TableInputFormat.class, ImmutableBytesWritable.class, Result.class).count();
  }
}
