package io.cellardb.flink.source;

import io.cellardb.client.CellarException;
import java.io.IOException;
import org.apache.flink.runtime.execution.SuppressRestartsException;
import org.apache.flink.util.FlinkRuntimeException;

/** Adds the remedy to a server's error, and ends the job if no restart from its state can help. */
final class Failures {
  static final String START_ANEW =
      "Start the job without its state, so that it reads the table again, and empty what it has"
          + " derived from the old rows. A sink with a sink.label-prefix needs a new one.";
  private static final String IGNORE_TTL =
      "Remove the time to live, or set 'scan.cdc.ignore-ttl' = 'true' to keep expired rows.";

  private Failures() {}

  /** Before the first row there is no state to lose, so every refusal is final. */
  static RuntimeException atStart(Throwable error) {
    if (error instanceof CellarException e && !e.isRetryable()) {
      return e.code().equals("FEED_HAS_TTL")
          ? fatal(e, IGNORE_TTL)
          : new SuppressRestartsException(e);
    }
    return new FlinkRuntimeException("Cannot start to read from Cellar", error);
  }

  static RuntimeException whileReading(CellarSplit split, Throwable error) {
    String code = error instanceof CellarException e ? e.code() : "";
    return switch (code) {
      case "FEED_GAP", "POSITION_LOST", "NO_OLD_ROWS", "TABLE_NOT_FOUND" ->
          fatal(error, START_ANEW);
      case "PIN_NOT_FOUND", "SNAPSHOT_TOO_OLD" ->
          fatal(error, START_ANEW + " A longer 'scan.pin-lease' allows a longer pause.");
      case "WRONG_SERVER" ->
          fatal(
              error,
              "The state is of another store: correct the URL if that one runs. " + START_ANEW);
      case "FEED_HAS_TTL" -> fatal(error, IGNORE_TTL);
      default -> new FlinkRuntimeException("Cannot read " + split, error);
    };
  }

  /** Flink's clients show the root cause, so the remedy is in it. */
  static RuntimeException fatal(String message) {
    return new SuppressRestartsException(new IOException(message));
  }

  private static RuntimeException fatal(Throwable error, String remedy) {
    return fatal(error.getMessage() + ". " + remedy);
  }
}
