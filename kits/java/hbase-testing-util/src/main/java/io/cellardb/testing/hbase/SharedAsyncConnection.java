package io.cellardb.testing.hbase;

import java.io.Closeable;
import java.io.IOException;
import java.util.concurrent.CompletionException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.AsyncConnection;
import org.apache.hadoop.hbase.client.ConnectionFactory;

/** The asynchronous connection of a utility of HBase 3. */
public final class SharedAsyncConnection implements Closeable {
  private AsyncConnection connection;

  /** Returns the connection, and makes one first if there is none that is open. */
  public synchronized AsyncConnection get(Configuration conf) throws IOException {
    try {
      if (connection == null || connection.isClosed()) {
        connection = ConnectionFactory.createAsyncConnection(conf).join();
      }
      return connection;
    } catch (CompletionException e) {
      throw new IOException("cannot connect to the mini cluster", e.getCause());
    }
  }

  @Override
  public synchronized void close() throws IOException {
    try (AsyncConnection closed = connection) {
      connection = null;
    }
  }
}
