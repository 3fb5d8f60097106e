package io.cellardb.flink;

import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;

/** The part of {@link Sink} that only Flink 1.20 has. */
abstract class VersionedSink<T> implements Sink<T> {
  static final String LINE = "1.20";

  private static final long serialVersionUID = 1L;

  /** Flink 1.20 demands this method, but calls the one that takes a WriterInitContext. */
  @Override
  @SuppressWarnings("deprecation")
  public SinkWriter<T> createWriter(InitContext context) {
    throw new UnsupportedOperationException("Call createWriter(WriterInitContext)");
  }
}
