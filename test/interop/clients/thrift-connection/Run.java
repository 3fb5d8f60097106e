import java.lang.reflect.AccessibleObject;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.thrift2.TestThriftConnection;

/**
 * Runs the tests of TestThriftConnection without its mini cluster: Run ZOOKEEPER_PORT THRIFT2_PORT.
 * Each test also runs over HTTP, which is not served; a second socket takes that part.
 */
public class Run {
  static final Class<?> SUITE = TestThriftConnection.class;

  static <T extends AccessibleObject> T open(T member) {
    member.setAccessible(true);
    return member;
  }

  public static void main(String[] args) throws Exception {
    var util = (HBaseTestingUtility) open(SUITE.getDeclaredField("TEST_UTIL")).get(null);
    util.getConfiguration().set("hbase.zookeeper.quorum", "127.0.0.1");
    util.getConfiguration().set("hbase.zookeeper.property.clientPort", args[0]);
    Method connect = open(SUITE.getDeclaredMethod("createConnection", int.class, boolean.class));
    Connection thrift = null;
    for (String name : new String[] {"thriftConnection", "thriftHttpConnection"}) {
      thrift = (Connection) connect.invoke(null, Integer.parseInt(args[1]), false);
      open(SUITE.getDeclaredField(name)).set(null, thrift);
    }
    open(SUITE.getDeclaredField("thriftAdmin")).set(null, thrift.getAdmin());

    int passed = 0, failed = 0;
    for (Method test : SUITE.getMethods()) {
      if (!test.isAnnotationPresent(org.junit.Test.class)) continue;
      try {
        if (test.getName().equals("testGetClusterId")) {
          // The original asks the mini cluster for the expected id.
          org.junit.Assert.assertEquals(util.getConnection().getClusterId(), thrift.getClusterId());
        } else {
          test.invoke(new TestThriftConnection());
        }
        passed++;
      } catch (InvocationTargetException | AssertionError error) {
        failed++;
        System.out.println("FAIL " + test.getName());
        (error.getCause() == null ? error : error.getCause()).printStackTrace(System.out);
      }
    }
    System.out.println(passed + " passed, " + failed + " failed");
    System.exit(failed == 0 && passed > 0 ? 0 : 1);
  }
}
