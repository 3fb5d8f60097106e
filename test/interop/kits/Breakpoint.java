import com.sun.jdi.Bootstrap;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.connect.LaunchingConnector;
import com.sun.jdi.event.BreakpointEvent;
import com.sun.jdi.event.ClassPrepareEvent;
import com.sun.jdi.event.Event;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.event.VMDisconnectEvent;
import com.sun.jdi.request.EventRequest;
import io.cellardb.testing.Cellar;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.filter.FilterBase;

/**
 * Debugs a test, and stays at a breakpoint in its filter for longer than the filter's time limit:
 * once with the whole JVM suspended, and once with only the filter's thread.
 */
public class Breakpoint {
  static final int LIMIT_MS = 1000;
  static final int[] POLICIES = {EventRequest.SUSPEND_ALL, EventRequest.SUSPEND_EVENT_THREAD};

  public static class Own extends FilterBase {
    public static Own parseFrom(byte[] bytes) {
      return new Own();
    }

    @Override
    public ReturnCode filterCell(Cell cell) {
      // Opening the first filter loads classes, which may take longer than the short limit.
      System.setProperty("cellar.filter.timeout.ms", Integer.toString(LIMIT_MS));
      return decide();
    }

    ReturnCode decide() {
      return ReturnCode.INCLUDE;
    }
  }

  public static class Debugged {
    public static void main(String[] none) throws Exception {
      byte[] f = {'f'};
      TableName name = TableName.valueOf("t");
      try (Cellar cellar = Cellar.start()) {
        var descriptor = TableDescriptorBuilder.newBuilder(name);
        descriptor.setColumnFamily(ColumnFamilyDescriptorBuilder.of(f));
        cellar.connection().getAdmin().createTable(descriptor.build());
        Table table = cellar.connection().getTable(name);
        table.put(new Put(f).addColumn(f, f, f));
        for (int i = 0; i <= POLICIES.length; i++) {
          if (table.get(new Get(f).setFilter(new Own())).isEmpty()) {
            throw new AssertionError("the row is missing");
          }
        }
      }
    }
  }

  public static void main(String[] none) throws Exception {
    LaunchingConnector launcher = Bootstrap.virtualMachineManager().defaultConnector();
    var arguments = launcher.defaultArguments();
    arguments.get("options").setValue("-cp \"" + System.getProperty("java.class.path") + '"');
    arguments.get("main").setValue("Breakpoint$Debugged");
    VirtualMachine vm = launcher.launch(arguments);
    var prepared = vm.eventRequestManager().createClassPrepareRequest();
    prepared.addClassFilter("Breakpoint$Own");
    prepared.enable();
    int stops = 0;
    for (boolean isOver = false; !isOver; ) {
      EventSet events = vm.eventQueue().remove();
      for (Event event : events) {
        if (event instanceof ClassPrepareEvent loaded) {
          var place = loaded.referenceType().methodsByName("decide").get(0).location();
          for (int i = 0; i < POLICIES.length; i++) {
            var request = vm.eventRequestManager().createBreakpointRequest(place);
            request.setSuspendPolicy(POLICIES[i]);
            // The first call still has the long limit.
            request.addCountFilter(i + 2);
            request.enable();
          }
        } else if (event instanceof BreakpointEvent) {
          stops++;
          Thread.sleep(3 * LIMIT_MS);
        }
        isOver |= event instanceof VMDisconnectEvent;
      }
      if (!isOver) {
        events.resume();
      }
    }
    vm.process().getErrorStream().transferTo(System.err);
    boolean isUsable = vm.process().waitFor() == 0 && stops == POLICIES.length;
    System.out.println(isUsable ? "both breakpoints were usable" : "failed after " + stops);
  }
}
