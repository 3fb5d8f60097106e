package io.cellardb.flink;

import io.cellardb.client.ConnectionSettings;
import java.io.Serializable;
import java.time.Duration;
import java.util.List;

/** The checked values of a {@link CellarSinkBuilder}, which describes them. */
record SinkSettings(
    ConnectionSettings connection,
    String table,
    List<String> families,
    boolean exactlyOnce,
    String labelPrefix,
    boolean allowReplay,
    List<String> skippedLabels,
    Duration transactionTimeout,
    Duration preparedTimeout,
    Duration commitTimeout,
    int flushBytes,
    Duration flushInterval,
    String submitter)
    implements Serializable {

  /** Returns whether sink.skip-labels covers the label. */
  boolean isSkipped(String label) {
    return skippedLabels.stream()
        .anyMatch(skipped ->
            skipped.endsWith("*")
                ? label.startsWith(skipped.substring(0, skipped.length() - 1))
                : label.equals(skipped));
  }

  /** Returns whether the name is that of the sink's table, with or without its namespace. */
  boolean writesTo(String name) {
    return name.replaceFirst("^default:", "").equals(table.replaceFirst("^default:", ""));
  }
}
