package io.cellardb.flink;

import static org.apache.flink.util.Preconditions.checkArgument;

import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.connector.sink2.Committer;
import org.apache.flink.api.connector.sink2.CommitterInitContext;
import org.apache.flink.api.connector.sink2.StatefulSinkWriter;
import org.apache.flink.api.connector.sink2.SupportsCommitter;
import org.apache.flink.api.connector.sink2.SupportsWriterState;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.core.execution.CheckpointingMode;
import org.apache.flink.core.io.SimpleVersionedSerializer;
import org.apache.flink.streaming.api.connector.sink2.SupportsPreWriteTopology;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.CheckpointConfig;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.slf4j.LoggerFactory;

/**
 * Writes a stream to a Cellar table, exactly once or at least once.
 *
 * <pre>{@code
 * orders.sinkTo(
 *     CellarSink.<Order>builder()
 *         .setUrl("cellar://localhost")
 *         .setTable("orders", "d")
 *         .setSerializer((order, out) -> out.row(order.id).put("d", "item", Values.of(order.item)))
 *         .build());
 * }</pre>
 *
 * <p>Both guarantees have a committer and writer state, so that a job can switch between them at a
 * savepoint and still settle the transactions in it.
 */
public final class CellarSink<T> extends VersionedSink<T>
    implements SupportsWriterState<T, WriterState>,
        SupportsCommitter<Committable>,
        SupportsPreWriteTopology<T> {
  private static final long serialVersionUID = 1L;

  private final SinkSettings settings;
  private final CellarSerializer<T> serializer;

  /** Whether the job is sure to take checkpoints. Set before Flink ships the sink. */
  private boolean checkpointed;

  CellarSink(SinkSettings settings, CellarSerializer<T> serializer) {
    this.settings = settings;
    this.serializer = serializer;
  }

  public static <T> CellarSinkBuilder<T> builder() {
    FlinkLine.check();
    return new CellarSinkBuilder<>();
  }

  /** Adds no operator: this is the one place where a sink sees the checkpoint configuration. */
  @Override
  public DataStream<T> addPreWriteTopology(DataStream<T> input) {
    if (settings.exactlyOnce()) {
      checkCheckpointing(input.getExecutionEnvironment());
    }
    return input;
  }

  private void checkCheckpointing(StreamExecutionEnvironment env) {
    CheckpointConfig config = env.getCheckpointConfig();
    RuntimeExecutionMode mode = env.getConfiguration().get(ExecutionOptions.RUNTIME_MODE);
    checkpointed = config.isCheckpointingEnabled() && mode == RuntimeExecutionMode.STREAMING;
    if (mode == RuntimeExecutionMode.BATCH) {
      return;
    }
    if (!config.isCheckpointingEnabled()) {
      LoggerFactory.getLogger(CellarSink.class).warn(CellarWriter.NO_CHECKPOINTS, settings.table());
      return;
    }
    checkArgument(
        env.getConfiguration().get(CheckpointingOptions.ENABLE_CHECKPOINTS_AFTER_TASKS_FINISH),
        "An exactly-once Cellar sink needs %s = true: without a final checkpoint, the last rows"
            + " would never be committed",
        CheckpointingOptions.ENABLE_CHECKPOINTS_AFTER_TASKS_FINISH.key());
    checkArgument(
        config.getCheckpointingConsistencyMode() == CheckpointingMode.EXACTLY_ONCE,
        "An exactly-once Cellar sink needs execution.checkpointing.mode = EXACTLY_ONCE");
    long intervalMs =
        Math.max(config.getCheckpointInterval(), config.getMinPauseBetweenCheckpoints());
    checkTimeout("sink.transaction-timeout", settings.transactionTimeout(), intervalMs);
    checkTimeout("sink.prepared-timeout", settings.preparedTimeout(), intervalMs);
  }

  private static void checkTimeout(String name, Duration timeout, long intervalMs) {
    checkArgument(
        timeout.toMillis() > intervalMs,
        "%s (%s ms) must be longer than the checkpoint interval (%s ms), or the server would"
            + " abort transactions before their checkpoint completes",
        name,
        timeout.toMillis(),
        intervalMs);
  }

  @Override
  public StatefulSinkWriter<T, WriterState> createWriter(WriterInitContext context)
      throws IOException {
    return restoreWriter(context, List.of());
  }

  @Override
  public StatefulSinkWriter<T, WriterState> restoreWriter(
      WriterInitContext context, Collection<WriterState> states) throws IOException {
    return new CellarWriter<>(settings, serializer, context, states, checkpointed);
  }

  @Override
  public Committer<Committable> createCommitter(CommitterInitContext context) throws IOException {
    return new CellarCommitter(settings, context);
  }

  @Override
  public SimpleVersionedSerializer<WriterState> getWriterStateSerializer() {
    return new JsonSerializer<>(WriterState.class);
  }

  @Override
  public SimpleVersionedSerializer<Committable> getCommittableSerializer() {
    return new JsonSerializer<>(Committable.class);
  }
}
