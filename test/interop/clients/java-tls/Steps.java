import static org.apache.hadoop.hbase.util.Bytes.toBytes;

import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.ServerName;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;

/** Arguments: the address of a server that requires client certificates, and of one without TLS. */
public class Steps {
  static final TableName TABLE = TableName.valueOf("secure");
  static final byte[] F = toBytes("f");

  public static void main(String[] args) throws Exception {
    String secure = args[0];
    try (Connection connection = ConnectionFactory.createConnection(conf(secure))) {
      readAndWrite(connection);
      slowLog(connection);
    }
    try (Connection connection = ConnectionFactory.createConnection(zooKeeperConf(secure))) {
      check("ZooKeeper over TLS", connection.getTable(TABLE).exists(new Get(F)));
    }
    Server flink = Server.all(ConnectionSettings.parse("cellar://" + secure + "?ssl=true")).get(0);
    check("the Flink client", flink.get("/api/tables", Map.of()).toString().contains("secure"));

    String keystore = "hbase.rpc.tls.keystore.location";
    refused("without TLS", secure, "hbase.client.netty.tls.enabled", "false");
    refused("without a certificate", secure, keystore, "");
    refused("with a stranger's certificate", secure, keystore, "stranger.p12");
    refused("by a server without TLS", args[1], keystore, "client.p12");
    System.exit(0);
  }

  static Configuration conf(String address) {
    Configuration conf = HBaseConfiguration.create();
    conf.addResource(new Path("documented.xml"));
    conf.set("hbase.client.registry.impl", "org.apache.hadoop.hbase.client.RpcConnectionRegistry");
    conf.set("hbase.client.bootstrap.servers", address);
    conf.setInt("hbase.client.retries.number", 1);
    conf.setInt("hbase.client.netty.tls.handshaketimeout", 30_000);
    return conf;
  }

  static Configuration zooKeeperConf(String address) {
    Configuration conf = conf(address);
    conf.set("hbase.client.registry.impl", "org.apache.hadoop.hbase.client.ZKConnectionRegistry");
    conf.set("hbase.zookeeper.quorum", address);
    String shaded = "org.apache.hadoop.hbase.shaded.";
    Map.of(
            "client.secure", "true",
            "clientCnxnSocket", shaded + "org.apache.zookeeper.ClientCnxnSocketNetty",
            "ssl.keyStore.location", "client.p12",
            "ssl.keyStore.password", "changeit",
            "ssl.trustStore.location", "trust.p12",
            "ssl.trustStore.password", "changeit")
        .forEach((name, value) -> conf.set("hbase.zookeeper.property." + name, value));
    return conf;
  }

  static void readAndWrite(Connection connection) throws IOException {
    connection
        .getAdmin()
        .createTable(
            TableDescriptorBuilder.newBuilder(TABLE)
                .setColumnFamily(ColumnFamilyDescriptorBuilder.of(F))
                .build());
    byte[] value = new byte[3_000_000];
    new java.util.Random(1).nextBytes(value);
    Table table = connection.getTable(TABLE);
    table.put(new Put(F).addColumn(F, F, value));
    check("put and get", Arrays.equals(value, table.get(new Get(F)).value()));
    check("scan", Arrays.equals(value, table.getScanner(new Scan()).next().value()));
  }

  @SuppressWarnings("deprecation")
  static void slowLog(Connection connection) throws IOException {
    Admin admin = connection.getAdmin();
    Set<ServerName> servers = Set.copyOf(admin.getRegionServers());
    Map<String, Object> ofTable = Map.of("tableName", "secure");
    List<LogEntry> entries =
        admin.getLogEntries(servers, "SLOW_LOG", ServerType.REGION_SERVER, 10, ofTable);
    List<OnlineLogRecord> records = entries.stream().map(OnlineLogRecord.class::cast).toList();
    List<String> methods = records.stream().map(OnlineLogRecord::getMethodName).toList();
    check("getLogEntries " + methods, methods.equals(List.of("Scan", "Get", "Mutate")));
    OnlineLogRecord put = records.get(2);
    RegionInfo region = admin.getRegions(TABLE).get(0);
    check("its region", put.getRegionName().equals(region.getRegionNameAsString()));
    check("its user", put.getUserName().equals(System.getProperty("user.name")));
    check("its time", Math.abs(System.currentTimeMillis() - put.getStartTime()) < 600_000);
    LogQueryFilter filter = new LogQueryFilter();
    filter.setTableName("secure");
    filter.setLimit(2);
    check("getSlowLogResponses", admin.getSlowLogResponses(servers, filter).size() == 2);
    check("clearSlowLogResponses", admin.clearSlowLogResponses(servers).equals(List.of(true)));
    check("cleared", admin.getSlowLogResponses(servers, filter).isEmpty());
  }

  static void refused(String what, String address, String name, String value) {
    Configuration conf = conf(address);
    conf.set(name, value);
    boolean isServed = true;
    try (Connection connection = ConnectionFactory.createConnection(conf)) {
      connection.getAdmin().listTableNames();
    } catch (IOException expected) {
      isServed = false;
    }
    check("refused " + what, !isServed);
  }

  static void check(String what, boolean holds) {
    System.out.println((holds ? "ok: " : "FAILED: ") + what);
    if (!holds) System.exit(1);
  }
}
