package io.cellardb.flink;

import org.apache.flink.api.connector.sink2.Sink;

/** The part of {@link Sink} that only Flink 2 has: nothing. */
abstract class VersionedSink<T> implements Sink<T> {
  static final String LINE = "2";

  private static final long serialVersionUID = 1L;
}
