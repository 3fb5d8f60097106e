package io.cellardb.jdbc;

import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Serializable;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.logging.Logger;
import javax.sql.XAConnection;
import javax.sql.XADataSource;

/**
 * Cellar as an XA resource manager, for a URL such as {@code jdbc:cellar://h1,h2?write_mode=hash}.
 * Its connections write, within XA transactions only:
 *
 * <pre>
 * UPSERT INTO orders (id, d.item, d.quantity) VALUES (?, ?, ?)
 * DELETE FROM orders WHERE id = ?
 * </pre>
 *
 * <p>This package does not need Flink.
 */
public final class CellarXADataSource implements XADataSource, Serializable {
  private static final long serialVersionUID = 1L;

  private String url;
  private String user;
  private String password;
  private int loginTimeoutSeconds;
  private transient PrintWriter logWriter;

  /** For containers that set the properties one by one. */
  public CellarXADataSource() {}

  public CellarXADataSource(String url) {
    this.url = url;
  }

  public void setUrl(String url) {
    this.url = url;
  }

  public void setUser(String user) {
    this.user = user;
  }

  public void setPassword(String password) {
    this.password = password;
  }

  @Override
  public XAConnection getXAConnection() throws SQLException {
    return getXAConnection(user, password);
  }

  /** Returns a connection. The servers are first contacted by its XAResource or a statement. */
  @Override
  public XAConnection getXAConnection(String name, String secret) throws SQLException {
    try {
      ConnectionSettings settings =
          ConnectionSettings.parse(url).with("user", name).with("password", secret);
      return new CellarXAConnection(new CellarXAResource(settings, Server.all(settings)));
    } catch (IOException | IllegalArgumentException e) {
      throw new SQLException(e.getMessage(), "08001", e);
    }
  }

  @Override
  public PrintWriter getLogWriter() {
    return logWriter;
  }

  @Override
  public void setLogWriter(PrintWriter out) {
    logWriter = out;
  }

  @Override
  public void setLoginTimeout(int seconds) {
    loginTimeoutSeconds = seconds;
  }

  @Override
  public int getLoginTimeout() {
    return loginTimeoutSeconds;
  }

  @Override
  public Logger getParentLogger() throws SQLFeatureNotSupportedException {
    throw Subset.unsupported("XADataSource.getParentLogger");
  }
}
