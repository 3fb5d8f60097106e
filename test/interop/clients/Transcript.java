import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.CellUtil;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.ResultScanner;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.util.Bytes;

/** Prints one line a request, to be compared with what Apache HBase printed. Compiles with every client from 1.4 on. */
abstract class Transcript {
  /** Of every table, namespace and snapshot, so that a run can share a cluster. */
  static final String PREFIX = "compat_";

  interface Question {
    Object ask() throws Exception;
  }

  interface Command {
    void run() throws Exception;
  }

  static Configuration configuration(String zookeeper) {
    Configuration conf = HBaseConfiguration.create();
    conf.set("hbase.zookeeper.quorum", zookeeper.split(":")[0]);
    conf.set("hbase.zookeeper.property.clientPort", zookeeper.split(":")[1]);
    conf.setInt("hbase.client.retries.number", 3);
    conf.setInt("hbase.client.pause", 50);
    return conf;
  }

  static void ask(String name, Question question) {
    String answer;
    try {
      answer = String.valueOf(question.ask());
    } catch (Exception error) {
      answer = "throws " + error.getClass().getSimpleName();
      if (Boolean.getBoolean("steps.trace")) System.err.println(name + ": " + error);
    }
    System.out.println((name + ": " + answer).trim());
  }

  static void run(String name, Command command) {
    ask(name, () -> {
      command.run();
      return "ok";
    });
  }

  /** For bad input that HBase answers with an exception that clients retry, and Cellar with a final one. */
  static void refused(String name, Command command) {
    ask(name, () -> {
      try {
        command.run();
        return "ok";
      } catch (java.io.IOException error) {
        return "refused";
      }
    });
  }

  /** Clients before 2.0 do not wait for all of HBase's procedures. */
  static void await(Question isDone) throws Exception {
    for (int i = 0; i < 400 && !(Boolean) isDone.ask(); i++) Thread.sleep(50);
  }

  static byte[] b(String text) {
    return Bytes.toBytesBinary(text);
  }

  static String show(Object outcome) {
    if (outcome instanceof Throwable) return outcome.getClass().getSimpleName();
    Result result = (Result) outcome;
    if (result == null || result.isEmpty()) return "-";
    List<String> cells = new ArrayList<>();
    for (Cell cell : result.rawCells()) {
      cells.add(Bytes.toString(CellUtil.cloneFamily(cell)) + ":" + Bytes.toStringBinary(CellUtil.cloneQualifier(cell))
          + "=" + Bytes.toStringBinary(CellUtil.cloneValue(cell)));
    }
    return Bytes.toStringBinary(result.getRow()) + "(" + String.join(" ", cells) + ")";
  }

  static String showAll(Object[] outcomes) {
    List<String> texts = new ArrayList<>();
    for (Object outcome : outcomes) texts.add(show(outcome));
    return String.join(" ", texts);
  }

  static String scan(Table table, Scan scan) throws Exception {
    List<Result> results = new ArrayList<>();
    try (ResultScanner scanner = table.getScanner(scan)) {
      for (Result result; (result = scanner.next()) != null;) results.add(result);
    }
    return showAll(results.toArray());
  }
}
