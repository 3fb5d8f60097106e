package io.cellardb.flink.source;

import java.io.Serializable;

/** Turns a row into a record of the stream. */
@FunctionalInterface
public interface CellarDeserializer<T> extends Serializable {
  /** Returns the record, or null to leave the row out. */
  T deserialize(CellarRow row);
}
