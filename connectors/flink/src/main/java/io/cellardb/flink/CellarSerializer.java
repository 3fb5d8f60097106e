package io.cellardb.flink;

import io.cellardb.client.TableInfo;
import java.io.IOException;
import java.io.Serializable;

/** Turns a record into puts and deletes. */
@FunctionalInterface
public interface CellarSerializer<T> extends Serializable {
  /** Writes any number of rows. An exception fails the task; the record is not skipped. */
  void serialize(T record, Mutations out) throws IOException;

  /** Is called for each server, before the first row goes to it. An exception fails the task. */
  default void open(TableInfo table) throws IOException {}
}
