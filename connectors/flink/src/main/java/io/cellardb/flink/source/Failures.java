package io.cellardb.flink.source;

import io.cellardb.client.CellarException;
import java.io.IOException;
import org.apache.flink.util.FlinkRuntimeException;

/** Adds the remedy to a server's error. */
final class Failures {
  static final String START_ANEW =
      "Start the job without its state, so that it reads the table again, and empty what it has"
          + " derived from the old rows. A sink with a sink.label-prefix needs a new one.";
  private static final String IGNORE_TTL =
      "Remove the time to live, or set 'scan.cdc.ignore-ttl' = 'true' to keep expired rows.";

  private Failures() {}

  static RuntimeException atStart(JobRecovery recovery, Throwable error) {
    if (error instanceof CellarException e && !e.isRetryable()) {
      return recovery.failure(e.code().equals("FEED_HAS_TTL") ? withRemedy(e, IGNORE_TTL) : e);
    }
    return new FlinkRuntimeException("Cannot start to read from Cellar", error);
  }

  static RuntimeException whileReading(JobRecovery recovery, CellarSplit split, Throwable error) {
    String remedy = error instanceof CellarException e ? remedyOf(e.code()) : null;
    return remedy == null
        ? new FlinkRuntimeException("Cannot read " + split, error)
        : recovery.failure(withRemedy(error, remedy));
  }

  private static String remedyOf(String code) {
    return switch (code) {
      case "FEED_GAP", "POSITION_LOST", "TABLE_NOT_FOUND" -> START_ANEW;
      case "NO_OLD_ROWS" -> "If the table was written without old rows: " + START_ANEW;
      case "PIN_NOT_FOUND", "SNAPSHOT_TOO_OLD" ->
          START_ANEW + " A longer 'scan.pin-lease' allows a longer pause.";
      case "WRONG_SERVER" ->
          "The state is of another store: serve that one at this URL. If it is lost: " + START_ANEW;
      case "FEED_HAS_TTL" ->
          IGNORE_TTL + " If cells have expired, or have their own: " + START_ANEW;
      default -> null;
    };
  }

  /** Flink's clients show the root cause, so the remedy is in it. */
  private static IOException withRemedy(Throwable error, String remedy) {
    return new IOException(error.getMessage() + ". " + remedy);
  }
}
