package io.cellardb.flink.source;

import io.cellardb.flink.FlinkLine;
import io.cellardb.flink.JsonSerializer;
import java.io.IOException;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.apache.flink.api.java.typeutils.ResultTypeQueryable;
import org.apache.flink.core.io.SimpleVersionedSerializer;

/**
 * Reads a table as of one TSO, its regions in parallel, and with {@link ScanMode#CDC} then its
 * changes. A record's timestamp is the time of its TSO.
 */
public final class CellarSource<T>
    implements Source<T, CellarSplit, EnumeratorState>, ResultTypeQueryable<T> {
  private static final long serialVersionUID = 1L;
  private static final int STATE_VERSION = 3;

  private final SourceSettings settings;
  private final CellarDeserializer<T> deserializer;
  private final TypeInformation<T> type;

  CellarSource(
      SourceSettings settings, CellarDeserializer<T> deserializer, TypeInformation<T> type) {
    this.settings = settings;
    this.deserializer = deserializer;
    this.type = type;
  }

  public static <T> CellarSourceBuilder<T> builder() {
    FlinkLine.check();
    return new CellarSourceBuilder<>();
  }

  @Override
  public Boundedness getBoundedness() {
    return settings.mode() == ScanMode.CDC ? Boundedness.CONTINUOUS_UNBOUNDED : Boundedness.BOUNDED;
  }

  @Override
  public SourceReader<T, CellarSplit> createReader(SourceReaderContext context) throws IOException {
    return new CellarReader<>(context, settings, deserializer);
  }

  @Override
  public SplitEnumerator<CellarSplit, EnumeratorState> createEnumerator(
      SplitEnumeratorContext<CellarSplit> context) throws IOException {
    return new CellarEnumerator(context, settings, null);
  }

  @Override
  public SplitEnumerator<CellarSplit, EnumeratorState> restoreEnumerator(
      SplitEnumeratorContext<CellarSplit> context, EnumeratorState state) throws IOException {
    return new CellarEnumerator(context, settings, state);
  }

  @Override
  public SimpleVersionedSerializer<CellarSplit> getSplitSerializer() {
    return new JsonSerializer<>(CellarSplit.class, STATE_VERSION);
  }

  @Override
  public SimpleVersionedSerializer<EnumeratorState> getEnumeratorCheckpointSerializer() {
    return new JsonSerializer<>(EnumeratorState.class, STATE_VERSION);
  }

  @Override
  public TypeInformation<T> getProducedType() {
    return type;
  }
}
