package io.cellardb.flink.source;

import java.util.List;

/**
 * The checkpointed state of a source's enumerator. The names of the fields are the stored format.
 */
public final class EnumeratorState {
  final String query;

  /** Null until the snapshot is planned. */
  final Position pin;

  /** The splits that no reader has. */
  final List<CellarSplit> unassigned;

  /** No reader's state in this checkpoint has a split of the snapshot. */
  final boolean isSnapshotRead;

  EnumeratorState(
      String query, Position pin, List<CellarSplit> unassigned, boolean isSnapshotRead) {
    this.query = query;
    this.pin = pin;
    this.unassigned = unassigned;
    this.isSnapshotRead = isSnapshotRead;
  }
}
