package io.cellardb.jdbc;

import static io.cellardb.testing.TestServer.FIRST;
import static io.cellardb.testing.TestServer.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.testing.FaultProxy;
import io.cellardb.testing.TestServer;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLSyntaxErrorException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import javax.sql.XAConnection;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The driver's statements and XA outcomes, with the test as the transaction manager. */
class XaDriverTest {
  private final String table = TestServer.newTable();
  private final BranchId xid = new BranchId(7, UUID.randomUUID().toString().replace("-", ""), "");

  @Test
  void upsertsDeletesAndNulls() throws Exception {
    XAConnection xa = connect(FIRST.url());
    xa.getXAResource().start(xid, XAResource.TMNOFLAGS);
    upsert(xa, table, "a", "b");
    PreparedStatement delete =
        xa.getConnection().prepareStatement("delete from \"default\"." + table + " where id = ?;");
    delete.setString(1, "a");
    delete.executeUpdate();
    xa.getXAResource().end(xid, XAResource.TMSUSPEND);
    assertThatThrownBy(delete::executeUpdate).hasMessageContaining("outside an XA transaction");
    xa.getXAResource().start(xid, XAResource.TMRESUME);
    xa.getXAResource().end(xid, XAResource.TMSUCCESS);
    xa.getXAResource().commit(xid, true);
    assertThat(FIRST.scan(table)).containsOnlyKeys("b");
    assertThat(FIRST.scan(table).get("b")).containsOnlyKeys("d:n");
    assertThat(FIRST.scan(table).get("b").get("d:n").hex()).isEqualTo("fffffffffffffffe");
  }

  @ParameterizedTest
  @CsvSource({"random", "hash"})
  void anotherConnectionRecoversTheBranch(String mode) throws Exception {
    String url = TestServer.url("&write_mode=" + mode, FIRST.host(), SECOND.host());
    prepare(url);
    XAResource other = connect(url).getXAResource();
    assertThat(other.recover(XAResource.TMSTARTRSCAN)).containsOnlyOnce(xid);
    assertThat(other.recover(XAResource.TMNOFLAGS)).isEmpty();
    other.commit(xid, false);
    other.commit(xid, false);
    assertThat(FIRST.scan(table).size() + SECOND.scan(table).size()).isEqualTo(4);
    assertCode(() -> other.commit(new BranchId(8, xid.gtrid(), ""), false), XAException.XAER_NOTA);
  }

  @Test
  void severalServersNeedAWriteMode() throws Exception {
    XAConnection xa = connect(TestServer.url("", FIRST.host(), SECOND.host()));
    xa.getXAResource().start(xid, XAResource.TMNOFLAGS);
    assertThatThrownBy(() -> upsert(xa, table, "a")).hasMessageContaining("write_mode=hash");
    xa.getXAResource().end(xid, XAResource.TMFAIL);
    xa.getXAResource().rollback(xid);
    assertThat(FIRST.scan(table)).isEmpty();
    assertThat(SECOND.scan(table)).isEmpty();
  }

  @Test
  void anUnreachableServerIsNotTakenForAnUnknownBranch() throws Exception {
    prepare(SECOND.url());
    try (FaultProxy proxy = new FaultProxy(SECOND)) {
      XAResource other =
          connect(TestServer.url("&retry_timeout=1", FIRST.host(), proxy.host())).getXAResource();
      proxy.setDown(true);
      assertCode(() -> other.commit(xid, false), XAException.XAER_RMFAIL);
      proxy.setDown(false);
      other.rollback(xid);
    }
    assertThat(SECOND.labels("PREPARED", "xa:")).isEmpty();
  }

  @Test
  void aDecisionByHandIsAHeuristicOutcome() throws Exception {
    XAResource resource = prepare(FIRST.url());
    FIRST.api().post("/api/transaction/rollback", Map.of("label", xid.toString()));
    assertCode(() -> resource.commit(xid, false), XAException.XA_HEURRB);
    assertThat(resource.recover(XAResource.TMSTARTRSCAN)).contains(xid);
    resource.forget(xid);
    assertThat(resource.recover(XAResource.TMSTARTRSCAN)).doesNotContain(xid);
  }

  @Test
  void aFailedWriteDoomsTheBranchAndAnEmptyOneIsReadOnly() throws Exception {
    XAConnection xa = connect(FIRST.url());
    XAResource resource = xa.getXAResource();
    resource.start(xid, XAResource.TMNOFLAGS);
    assertCode(
        () -> connect(FIRST.url()).getXAResource().start(xid, XAResource.TMNOFLAGS),
        XAException.XAER_DUPID);
    upsert(xa, table, "a");
    assertThatThrownBy(() -> upsert(xa, "missing", "a")).hasMessageContaining("missing");
    resource.end(xid, XAResource.TMSUCCESS);
    assertCode(() -> resource.prepare(xid), XAException.XA_RBROLLBACK);
    resource.start(xid, XAResource.TMNOFLAGS);
    resource.end(xid, XAResource.TMSUCCESS);
    assertThat(resource.prepare(xid)).isEqualTo(XAResource.XA_RDONLY);
    assertThat(FIRST.scan(table)).isEmpty();
  }

  @Test
  void theRestOfJdbcIsRefusedByName() throws Exception {
    Connection connection = connect(FIRST.url()).getConnection();
    assertThatThrownBy(connection::createStatement)
        .isInstanceOf(SQLFeatureNotSupportedException.class)
        .hasMessageContaining("Connection.createStatement");
    for (String sql :
        List.of(
            "SELECT 1",
            "UPSERT INTO t (k, q) VALUES (?, ?)",
            "UPSERT INTO t (k, d.q) VALUES (?)",
            "DELETE FROM t")) {
      assertThatThrownBy(() -> connection.prepareStatement(sql))
          .isInstanceOf(SQLSyntaxErrorException.class);
    }
    PreparedStatement delete = connection.prepareStatement("DELETE FROM t WHERE k = ?");
    assertThatThrownBy(delete::addBatch).hasMessage("Parameter 1 is not set");
    connection.close();
    assertThatThrownBy(delete::addBatch).hasMessageContaining("closed");
  }

  private XAResource prepare(String url) throws Exception {
    XAConnection xa = connect(url);
    xa.getXAResource().start(xid, XAResource.TMNOFLAGS);
    upsert(xa, table, "a", "b", "c", "d");
    xa.getXAResource().end(xid, XAResource.TMSUCCESS);
    assertThat(xa.getXAResource().prepare(xid)).isEqualTo(XAResource.XA_OK);
    return xa.getXAResource();
  }

  private static void upsert(XAConnection xa, String table, String... rows) throws Exception {
    PreparedStatement upsert =
        xa.getConnection()
            .prepareStatement("UPSERT INTO " + table + " (id, d.n, e.\"a b\") VALUES (?, ?, ?)");
    for (String row : rows) {
      upsert.setString(1, row);
      upsert.setLong(2, -2);
      upsert.setString(3, null);
      upsert.addBatch();
    }
    assertThat(upsert.executeBatch()).hasSize(rows.length);
  }

  private static XAConnection connect(String url) throws Exception {
    return new CellarXADataSource("jdbc:" + url).getXAConnection();
  }

  private static void assertCode(ThrowingCallable call, int code) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(XAException.class, e -> assertThat(e.errorCode).isEqualTo(code));
  }
}
