package io.cellardb.flink.source;

/** What a {@link CellarSource} reads. */
public enum ScanMode {
  /** The table as of one TSO. */
  BOUNDED,
  /** That snapshot, then all later changes. */
  CDC
}
