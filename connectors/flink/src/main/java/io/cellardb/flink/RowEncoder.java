package io.cellardb.flink;

import static org.apache.flink.util.Preconditions.checkArgument;

import io.cellardb.client.CellBuffer;
import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Values;

/** Writes the changes of one row after another into a transaction's buffer. */
final class RowEncoder implements Mutations.Row {
  private final ConnectionSettings connection;
  private Transaction transaction;
  private byte[] key;
  private long timestamp;
  private long ttlMs;

  RowEncoder(ConnectionSettings connection) {
    this.connection = connection;
  }

  RowEncoder start(Transaction target, byte[] rowKey) {
    transaction = target;
    key = rowKey;
    timestamp = CellBuffer.COMMIT_TIME;
    ttlMs = CellBuffer.NO_TTL;
    return this;
  }

  @Override
  public Mutations.Row timestamp(long epochMs) {
    checkArgument(epochMs >= 0, "A cell's timestamp cannot be before 1970: %s", epochMs);
    timestamp = epochMs;
    return this;
  }

  @Override
  public Mutations.Row ttl(long value) {
    checkArgument(value > 0, "A cell's TTL must be positive, not %s ms", value);
    ttlMs = value;
    return this;
  }

  @Override
  public Mutations.Row put(byte[] family, byte[] qualifier, byte[] value) {
    checkArgument(value != null, "Cannot put a null value: put an empty one, or call deleteColumn");
    transaction.buffer().put(key, family, qualifier, timestamp, value, ttlMs);
    return this;
  }

  @Override
  public Mutations.Row deleteColumn(byte[] family, byte[] qualifier) {
    bufferForDelete().deleteColumn(key, family, qualifier, timestamp);
    return this;
  }

  @Override
  public Mutations.Row putNull(byte[] family, byte[] qualifier) {
    transaction.buffer().deleteColumn(key, family, qualifier, timestamp);
    return this;
  }

  @Override
  public Mutations.Row deleteFamily(String family) {
    bufferForDelete().deleteFamily(key, Values.of(family), timestamp);
    return this;
  }

  @Override
  public Mutations.Row delete() {
    transaction.shard().table().families().forEach(this::deleteFamily);
    return this;
  }

  private CellBuffer bufferForDelete() {
    if (connection.scattersRows()) {
      throw new IllegalStateException(connection.scatterRefusal("a delete"));
    }
    return transaction.buffer();
  }
}
