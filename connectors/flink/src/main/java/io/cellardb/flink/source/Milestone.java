package io.cellardb.flink.source;

/** Tracks whether a checkpoint has completed that began after a point in a source's progress. */
final class Milestone {
  private static final long NONE = Long.MAX_VALUE;

  private long firstCheckpoint = NONE;
  private boolean isCheckpointed;

  Milestone(boolean isCheckpointed) {
    this.isCheckpointed = isCheckpointed;
  }

  /** Returns whether no restart goes back before the point. */
  boolean isCheckpointed() {
    return isCheckpointed;
  }

  /** Records that this checkpoint began after the point. */
  void reachedBefore(long checkpointId) {
    firstCheckpoint = Math.min(firstCheckpoint, checkpointId);
  }

  void completed(long checkpointId) {
    isCheckpointed |= checkpointId >= firstCheckpoint;
  }

  /** Forgets the checkpoints under way, after a reader has gone back to the last completed one. */
  void rewind() {
    firstCheckpoint = NONE;
  }
}
