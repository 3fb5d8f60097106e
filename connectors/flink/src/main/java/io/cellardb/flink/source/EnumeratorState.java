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

  /** A restore reads the snapshot, or changes that only the pin keeps. Null in version 2. */
  private final Boolean needsPin;

  /** The reader whose rows an unaligned checkpoint may hold in flight. Null in version 2. */
  private final Integer follower;

  EnumeratorState(
      String query,
      Position pin,
      List<CellarSplit> unassigned,
      boolean isSnapshotRead,
      boolean needsPin,
      int follower) {
    this.query = query;
    this.pin = pin;
    this.unassigned = unassigned;
    this.isSnapshotRead = isSnapshotRead;
    this.needsPin = needsPin;
    this.follower = follower;
  }

  boolean needsPin() {
    return needsPin == null ? !isSnapshotRead : needsPin;
  }

  int follower() {
    return follower == null ? 0 : follower;
  }
}
