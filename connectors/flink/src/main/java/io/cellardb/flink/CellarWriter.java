package io.cellardb.flink;

import io.cellardb.client.CellBuffer;
import io.cellardb.client.CellarException;
import io.cellardb.client.WriteMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Executors;
import org.apache.flink.api.common.operators.ProcessingTimeService;
import org.apache.flink.api.common.operators.ProcessingTimeService.ProcessingTimeCallback;
import org.apache.flink.api.connector.sink2.CommittingSinkWriter;
import org.apache.flink.api.connector.sink2.StatefulSinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.runtime.execution.SuppressRestartsException;
import org.apache.flink.util.concurrent.ExecutorThreadFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads records into transactions, one for each server that it writes to. Exactly-once prepares
 * them at a checkpoint and hands them to the committer; at-least-once commits them itself, at
 * checkpoints and on a timer.
 */
final class CellarWriter<T>
    implements StatefulSinkWriter<T, WriterState>, CommittingSinkWriter<T, Committable> {
  static final String NO_CHECKPOINTS =
      "Checkpointing is off: rows of table {} become visible only when the job ends, which must be"
          + " within sink.transaction-timeout. For a stream, set execution.checkpointing.interval.";

  private static final Logger LOG = LoggerFactory.getLogger(CellarWriter.class);
  private static final int JOB_NAME_LENGTH_MAX = 300;

  private final SinkSettings settings;
  private final CellarSerializer<T> serializer;
  private final Recovery.Subtask subtask;
  private final String jobName;
  private final boolean checkpointed;
  private final Recovery recovery;
  private final Shards shards;
  private final Watchdog watchdog;
  private final Transaction.Dependencies dependencies;
  private final RowEncoder encoder;
  private final Mutations mutations = this::startRow;

  /** By route; null until the route gets a row. */
  private final Transaction[] open;

  private boolean inputEnded;
  private boolean closed;

  CellarWriter(
      SinkSettings settings,
      CellarSerializer<T> serializer,
      WriterInitContext context,
      Collection<WriterState> states,
      boolean checkpointed)
      throws IOException {
    this.settings = settings;
    this.serializer = serializer;
    this.checkpointed = checkpointed;
    subtask =
        new Recovery.Subtask(
            Starts.jobId(context.getJobInfo(), settings),
            context.metricGroup().getAllVariables().getOrDefault("<operator_id>", "sink"),
            context.getTaskInfo().getIndexOfThisSubtask(),
            context.getTaskInfo().getNumberOfParallelSubtasks());
    String name = context.getJobInfo().getJobName();
    jobName = name.substring(0, Math.min(name.length(), JOB_NAME_LENGTH_MAX));
    recovery =
        new Recovery(
            settings, serializer, subtask, context.getRestoredCheckpointId().orElse(0), states);
    shards = openShards(states);
    watchdog = new Watchdog(settings);
    open = new Transaction[shards.routeCount()];
    encoder = new RowEncoder(settings.connection());
    dependencies =
        new Transaction.Dependencies(
            settings,
            subtask.run(),
            Executors.newCachedThreadPool(
                new ExecutorThreadFactory("cellar-load-" + subtask.index())),
            new WriterMetrics(context.metricGroup()));
    ProcessingTimeService timers = context.getProcessingTimeService();
    if (settings.exactlyOnce()) {
      repeat(timers, watchdog.period(), time -> checkTransactions());
    } else {
      repeat(timers, settings.flushInterval(), time -> flush(false));
    }
    if (settings.exactlyOnce() && !checkpointed) {
      LOG.warn(NO_CHECKPOINTS, settings.table());
    }
  }

  private Shards openShards(Collection<WriterState> states) throws IOException {
    try {
      Shards opened = new Shards(settings.connection(), recovery, subtask.index());
      opened.checkUnchanged(states);
      return opened;
    } catch (CellarException e) {
      // A job that fails for good discards its checkpoints, so only one without any is made to.
      if (!e.isRetryable() && recovery.lastCheckpoint() == 0) {
        throw new SuppressRestartsException(e);
      }
      throw e;
    }
  }

  private void repeat(ProcessingTimeService timers, Duration period, ProcessingTimeCallback work) {
    timers.registerTimer(
        timers.getCurrentProcessingTime() + period.toMillis(),
        time -> {
          if (!closed) {
            work.onProcessingTime(time);
            repeat(timers, period, work);
          }
        });
  }

  private void checkTransactions() throws IOException {
    for (Transaction transaction : open) {
      if (transaction != null) {
        watchdog.checkOpen(transaction);
      }
    }
    watchdog.checkPrepared();
  }

  @Override
  public void write(T record, Context context) throws IOException {
    try {
      serializer.serialize(record, mutations);
      for (Transaction transaction : open) {
        if (transaction != null) {
          transaction.sendIfFull();
        }
      }
    } catch (IOException | RuntimeException e) {
      dependencies.metrics().countError();
      throw e;
    }
    dependencies.metrics().countRecord();
  }

  private Mutations.Row startRow(byte[] key) {
    int route = WriteMode.shardOf(CellBuffer.checkRow(key), open.length);
    if (open[route] == null) {
      open[route] = begin(route);
    }
    return encoder.start(open[route], key);
  }

  private Transaction begin(int route) {
    String requestId = UUID.randomUUID().toString();
    try {
      Transaction transaction =
          shards.begin(
              route, shard -> new Transaction(shard, beginRequest(shard, requestId), dependencies));
      recovery.markBegun(transaction);
      return transaction;
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  private Map<String, Object> beginRequest(Shard shard, String requestId) {
    Map<String, Object> request = new HashMap<>();
    request.put("server_id", shard.serverId());
    request.put("request_id", requestId);
    request.put("job", jobName);
    request.put("timeout", settings.transactionTimeout().toSeconds());
    // A quiet stream sends nothing until its checkpoint.
    request.put("idle_transaction_timeout", 0);
    String prefix = settings.labelPrefix();
    if (settings.exactlyOnce()) {
      long checkpoint = recovery.lastCheckpoint() + 1;
      request.put(
          "label", new Label(prefix, subtask.index(), checkpoint, shard.epoch()).toString());
      request.put("producer", shard.producer());
      request.put("epoch", shard.epoch());
      request.put("prepared_timeout", settings.preparedTimeout().toSeconds());
    } else {
      request.put("label", prefix + "." + requestId.replace("-", ""));
      // A crash within a one-phase commit can leave it prepared, and no checkpoint holds it.
      request.put("prepared_timeout", settings.transactionTimeout().toSeconds());
    }
    return request;
  }

  @Override
  public void flush(boolean endOfInput) throws IOException {
    inputEnded |= endOfInput;
    for (Transaction transaction : open) {
      if (transaction != null) {
        transaction.sendRest();
      }
    }
    if (!settings.exactlyOnce()) {
      finishAll();
    }
  }

  @Override
  public Collection<Committable> prepareCommit() throws IOException {
    // Without checkpoints the commit follows at once, so the takeover cannot wait for one.
    if (!inputEnded || (!checkpointed && recovery.knowsOrigin())) {
      recovery.takeOver(!inputEnded);
    }
    return settings.exactlyOnce() ? finishAll() : List.of();
  }

  private List<Committable> finishAll() throws IOException {
    List<Committable> finished = new ArrayList<>();
    for (Transaction transaction : open) {
      if (transaction == null || transaction.isEmpty()) {
        continue;
      }
      if (settings.exactlyOnce()) {
        transaction.prepare();
        watchdog.watchPrepared(transaction);
      } else {
        transaction.commitInOnePhase();
      }
      finished.add(transaction.name());
    }
    if (!finished.isEmpty()) {
      shards.rejoin();
    }
    // Only now: after a failure above nothing is handed over, and close() rolls all of them back.
    for (int route = 0; route < open.length; route++) {
      if (open[route] != null && open[route].isEmpty()) {
        rollBack(open[route]);
      }
      open[route] = null;
    }
    return finished;
  }

  @Override
  public List<WriterState> snapshotState(long checkpointId) throws IOException {
    // For the final checkpoint Flink does not call prepareCommit again.
    if (inputEnded) {
      recovery.takeOver(true);
    }
    return List.of(recovery.snapshot(checkpointId, shards.hashShards()));
  }

  /** Rolls back what was not handed over. Prepared transactions may be in a checkpoint. */
  @Override
  public void close() {
    closed = true;
    dependencies.senders().shutdownNow();
    // A cancelled task is interrupted, which would stop the requests before they are sent.
    boolean interrupted = Thread.interrupted();
    for (Transaction transaction : open) {
      if (transaction != null) {
        rollBack(transaction);
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private static void rollBack(Transaction transaction) {
    try {
      transaction.rollback();
    } catch (IOException e) {
      LOG.warn(
          "Cannot roll back {}; the next writer or its time-out will: {}",
          transaction.name().label(),
          e.getMessage());
    }
  }
}
