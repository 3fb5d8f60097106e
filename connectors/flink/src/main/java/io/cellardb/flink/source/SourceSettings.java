package io.cellardb.flink.source;

import static java.util.stream.Collectors.joining;

import java.io.Serializable;
import java.time.Duration;
import java.util.List;

/** The checked settings of a {@link CellarSourceBuilder}. */
record SourceSettings(
    Selection selection,
    ScanMode mode,
    List<KeyRange> ranges,
    long limit,
    Duration pinLease,
    boolean ignoresTtl)
    implements Serializable {

  /** Returns the settings that a restored state depends on. Stored in checkpoints. */
  String query() {
    String table = selection.table().replaceFirst("^default:", "");
    String keys = ranges.stream().map(r -> r.start() + "-" + r.stop()).collect(joining(","));
    return "table %s in mode %s".formatted(table, mode)
        + (keys.equals("-") ? "" : " with key ranges #" + Integer.toHexString(keys.hashCode()));
  }

  /** Ends the job if its state was saved with other settings. */
  void checkRestored(String savedQuery) {
    if (!savedQuery.equals(query())) {
      throw Failures.fatal(
          "Cannot restore a Cellar source of %s as one of %s. %s"
              .formatted(savedQuery, query(), Failures.START_ANEW));
    }
  }
}
