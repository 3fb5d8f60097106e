package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.CellarExtension;
import io.cellardb.tests.contract.OwnFiltersTest;
import io.cellardb.tests.contract.Rows;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import org.apache.hadoop.hbase.Cell;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.client.Get;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.filter.FilterBase;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A filter that does not return fails its call, and the server goes on. */
public class FilterTimeLimitTest {
  static final String LIMIT = "cellar.filter.timeout.ms";
  static final Semaphore NEVER = new Semaphore(0);
  static final byte[] ROW = {'a'};

  @RegisterExtension static CellarExtension cellar = new CellarExtension();
  static Table table;

  /** Hangs and ignores interrupts, or reads from the server. */
  public static class Stuck extends FilterBase {
    final boolean callsServer;

    Stuck(boolean callsServer) {
      this.callsServer = callsServer;
    }

    public static Stuck parseFrom(byte[] bytes) {
      return new Stuck(bytes[0] == 1);
    }

    @Override
    public byte[] toByteArray() {
      return new byte[] {(byte) (callsServer ? 1 : 0)};
    }

    @Override
    public ReturnCode filterCell(Cell cell) throws IOException {
      if (callsServer) {
        table.get(new Get(ROW));
      } else {
        NEVER.acquireUninterruptibly();
      }
      return ReturnCode.INCLUDE;
    }
  }

  @BeforeEach
  void shortenTheLimit() throws IOException {
    Rows.add(cellar.connection(), "a");
    table = cellar.connection().getTable(Rows.TABLE);
    // The first call loads classes, which may take longer than the limit.
    assertServes();
    System.setProperty(LIMIT, "1000");
  }

  @AfterEach
  void serverGoesOn() throws IOException {
    System.clearProperty(LIMIT);
    assertServes();
    Rows.add(cellar.connection(), "b");
    assertEquals("a b", Rows.keys(cellar.connection()));
  }

  static void assertServes() throws IOException {
    assertEquals(7, table.get(new Get(ROW).setFilter(new OwnFiltersTest.Own('t'))).value()[0]);
  }

  static void assertTimedOut(IOException thrown) {
    String message = thrown.getMessage();
    assertTrue(message.contains(LIMIT) && message.contains("Stuck.filterCell"), message);
  }

  @Test
  void aFilterThatHangs() {
    Scan scan = new Scan().setFilter(new Stuck(false));
    assertTimedOut(assertThrows(DoNotRetryIOException.class, () -> table.getScanner(scan).next()));
  }

  @Test
  void aFilterThatCallsTheServer() {
    Get get = new Get(ROW).setFilter(new Stuck(true));
    assertTimedOut(assertThrows(DoNotRetryIOException.class, () -> table.get(get)));
  }
}
