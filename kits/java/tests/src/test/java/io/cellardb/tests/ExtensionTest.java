package io.cellardb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.cellardb.testing.Cellar;
import io.cellardb.testing.CellarExtension;
import io.cellardb.tests.contract.Rows;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

@ExtendWith(CellarExtension.class)
class ExtensionTest {
  @BeforeAll
  static void setUp(Connection connection) throws Exception {
    Rows.add(connection, "outer");
  }

  @RepeatedTest(3)
  void startsWithTheSetUp(Cellar cellar, Configuration conf) throws Exception {
    try (Connection own = ConnectionFactory.createConnection(conf)) {
      assertEquals("outer", Rows.keys(own));
    }
    cellar.reset();
    Rows.add(cellar.connection(), "test");
  }

  @Nested
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  class Inner {
    @BeforeAll
    void addMore(Connection connection) throws Exception {
      Rows.add(connection, "inner");
    }

    @RepeatedTest(2)
    void startsWithBothSetUps(Connection connection) throws Exception {
      assertEquals("inner outer", Rows.keys(connection));
      Rows.add(connection, "test");
    }
  }

  @Nested
  class InAnInstanceField {
    @RegisterExtension final CellarExtension own = new CellarExtension("--log-level", "error");

    @RepeatedTest(2)
    void hasItsOwnServer() throws Exception {
      assertNull(Rows.keys(own.connection()));
      Rows.add(own.connection(), "test");
    }
  }
}
