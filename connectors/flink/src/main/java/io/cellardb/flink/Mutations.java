package io.cellardb.flink;

import io.cellardb.client.Values;

/**
 * Takes the changes of one record: {@code out.row(key).put("d", "name", value)}. Arrays are copied
 * by the call that writes a cell. Of two changes without a timestamp the later wins.
 */
public interface Mutations {
  /** Starts a row. The result is valid until the next call. */
  Row row(byte[] key);

  default Row row(String key) {
    return row(key == null ? null : Values.of(key));
  }

  /** The changes of one row. */
  interface Row {
    /** Sets the timestamp of the changes that follow. The default is the time of the commit. */
    Row timestamp(long epochMs);

    /** Sets the time to live of the puts that follow. */
    Row ttl(long ttlMs);

    Row put(byte[] family, byte[] qualifier, byte[] value);

    default Row put(String family, String qualifier, byte[] value) {
      return put(Values.of(family), Values.of(qualifier), value);
    }

    /** Deletes all versions of a column. */
    Row deleteColumn(byte[] family, byte[] qualifier);

    default Row deleteColumn(String family, String qualifier) {
      return deleteColumn(Values.of(family), Values.of(qualifier));
    }

    /**
     * Deletes a column for which the row's put has no value. Unlike {@link #deleteColumn}, it is
     * allowed in an append-only stream over several servers.
     */
    default Row putNull(byte[] family, byte[] qualifier) {
      return deleteColumn(family, qualifier);
    }

    Row deleteFamily(String family);

    /** Deletes the row from all families that the table had when the task started. */
    Row delete();
  }
}
