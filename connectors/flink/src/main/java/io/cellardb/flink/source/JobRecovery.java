package io.cellardb.flink.source;

import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import org.apache.flink.annotation.Internal;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.runtime.execution.SuppressRestartsException;
import org.apache.flink.util.FlinkRuntimeException;

/**
 * How a job recovers from failures, which Flink does not tell a source. Without the job's
 * configuration, each answer is the one that is safe under any settings.
 */
@Internal
public final class JobRecovery implements Serializable {
  private static final long serialVersionUID = 1L;
  private static final Set<String> NO_RESTARTS = Set.of("none", "off", "disable");

  private final transient ReadableConfig config;
  private boolean takesCheckpoints;
  private boolean drainsAtCheckpoints;
  private boolean mayRestart = true;
  private boolean mayOwnRestoredState = true;
  private boolean mayHaveCheckpoints = true;

  /** {@code config} is null if it is not known. */
  public JobRecovery(ReadableConfig config) {
    this.config = config;
    readConfig();
  }

  /** A program may enable checkpoints after it has built the source, but before Flink ships it. */
  private void writeObject(ObjectOutputStream out) throws IOException {
    readConfig();
    out.defaultWriteObject();
  }

  private void readConfig() {
    if (config == null) {
      return;
    }
    Duration interval = config.get(CheckpointingOptions.CHECKPOINTING_INTERVAL);
    takesCheckpoints =
        interval != null
            && interval.toMillis() > 0
            && config.get(ExecutionOptions.RUNTIME_MODE) != RuntimeExecutionMode.BATCH;
    drainsAtCheckpoints =
        takesCheckpoints
            && !config.get(CheckpointingOptions.ENABLE_UNALIGNED)
            && config.get(CheckpointingOptions.ENABLE_CHECKPOINTS_AFTER_TASKS_FINISH);
    mayRestart =
        config
            .getOptional(RestartStrategyOptions.RESTART_STRATEGY)
            .map(name -> !NO_RESTARTS.contains(name.toLowerCase(Locale.ROOT)))
            .orElse(takesCheckpoints);
    boolean isRestored = config.get(StateRecoveryOptions.SAVEPOINT_PATH) != null;
    // The enum has another name in each line of Flink.
    boolean claims = config.get(StateRecoveryOptions.RESTORE_MODE).name().equals("CLAIM");
    boolean isHighlyAvailable =
        !config.get(HighAvailabilityOptions.HA_MODE).equalsIgnoreCase("none");
    mayOwnRestoredState = !isRestored || claims || isHighlyAvailable;
    mayHaveCheckpoints = takesCheckpoints || isRestored;
  }

  /** Returns whether periodic checkpoints are sure to come. */
  boolean takesCheckpoints() {
    return takesCheckpoints;
  }

  /** Returns whether checkpoints keep coming, each after all earlier records were processed. */
  boolean drainsAtCheckpoints() {
    return drainsAtCheckpoints;
  }

  boolean mayRestart() {
    return mayRestart;
  }

  /**
   * Returns the exception for an error that lasts until an operator acts. Flink deletes the
   * checkpoints of a job that fails for good, so only a job without any is kept from restarting.
   */
  public RuntimeException failure(Throwable cause) {
    return mayHaveCheckpoints
        ? new FlinkRuntimeException(cause)
        : new SuppressRestartsException(cause);
  }

  /**
   * Returns the exception for a state that does not fit the job. Such a job has completed no
   * checkpoint, so it is ended unless Flink would then delete the state that it started from.
   */
  RuntimeException refusedRestore(String message) {
    IOException cause = new IOException(message);
    return mayOwnRestoredState
        ? new FlinkRuntimeException(cause)
        : new SuppressRestartsException(cause);
  }
}
