package io.cellardb.flink.source;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;

/**
 * Hands out the ranges of the snapshot, and then the changes.
 *
 * <p>A row's change must not overtake that row of the snapshot. That holds if one reader, the
 * follower, emits both, or if an aligned checkpoint has completed in between. So before changes,
 * the other readers get ranges only in a job that completes such checkpoints.
 */
final class SplitAssigner {
  private final SplitEnumeratorContext<CellarSplit> context;
  private final JobRecovery recovery;
  private final boolean isBounded;
  private final Milestone snapshotEnd;
  private final Deque<CellarSplit> ranges = new ArrayDeque<>();

  /** Readers that have reported whether they restored a range. */
  private final Set<Integer> started = new HashSet<>();

  /** Readers that have asked for a split and have got none. */
  private final Set<Integer> waiting = new TreeSet<>();

  /** Waiting readers that were told that no split follows. */
  private final Set<Integer> dismissed = new HashSet<>();

  /** Readers that have had a range since the enumerator started. */
  private final Set<Integer> emitters = new HashSet<>();

  /** Null while a reader has it, and in a bounded source. */
  private CellarSplit changes;

  private int follower;
  private boolean isPlanned;
  private boolean maySpread;

  SplitAssigner(
      SplitEnumeratorContext<CellarSplit> context, SourceSettings settings, Milestone snapshotEnd) {
    this.context = context;
    this.snapshotEnd = snapshotEnd;
    recovery = settings.recovery();
    isBounded = settings.mode() == ScanMode.BOUNDED;
    maySpread = isBounded;
  }

  /** Takes the splits of a new plan or of a restored state. */
  void plan(List<CellarSplit> splits, int formerFollower) {
    isPlanned = true;
    follower = formerFollower % context.currentParallelism();
    splits.forEach(this::add);
  }

  private void add(CellarSplit split) {
    if (split.isChanges()) {
      changes = split;
    } else {
      ranges.add(split);
    }
  }

  /** Throws if the restored ranges cannot be ordered before the changes. */
  void started(int reader, boolean hasRange) {
    started.add(reader);
    if (!hasRange) {
      return;
    }
    follower = emitters.isEmpty() ? reader : follower;
    emitters.add(reader);
    if (emitters.size() > 1 && !recovery.drainsAtCheckpoints()) {
      throw recovery.refusedRestore(
          "Cannot restore a Cellar source whose snapshot several readers have begun: without"
              + " periodic checkpoints, or with unaligned ones, a change could overtake its row."
              + " Use aligned checkpoints, also after tasks finish, or a parallelism of 1, until"
              + " the snapshot is read. A DataStream source knows of checkpoints only through"
              + " setJobConfiguration(env.getConfiguration()).");
    }
  }

  void requested(int reader) {
    waiting.add(reader);
  }

  /** Forgets the request of a reader that starts again, and takes its splits back. */
  void reset(int reader, List<CellarSplit> splits) {
    waiting.remove(reader);
    dismissed.remove(reader);
    splits.forEach(this::add);
  }

  void checkpointCompleted() {
    maySpread |= recovery.drainsAtCheckpoints();
  }

  /** Answers the requests that can be answered now. */
  void assign() {
    if (!isPlanned || (!isBounded && started.size() < context.currentParallelism())) {
      return;
    }
    List<Integer> ready = new ArrayList<>(waiting);
    ready.retainAll(context.registeredReaders().keySet());
    for (int reader : ready) {
      boolean hasEnded = isBounded && dismissed.contains(reader);
      if (!ranges.isEmpty() && !hasEnded && (maySpread || reader == follower)) {
        emitters.add(reader);
        give(ranges.remove(), reader);
      }
    }
    boolean isOrdered = snapshotEnd.isCheckpointed() || Set.of(follower).containsAll(emitters);
    ready.retainAll(waiting);
    if (changes != null && isOrdered && isSnapshotRead() && ready.contains(follower)) {
      give(changes, follower);
      changes = null;
    }
    ready.retainAll(waiting);
    if (ranges.isEmpty()) {
      ready.stream().filter(reader -> changes == null || reader != follower).forEach(this::dismiss);
    }
  }

  private void give(CellarSplit split, int reader) {
    waiting.remove(reader);
    dismissed.remove(reader);
    context.assignSplit(split, reader);
  }

  private void dismiss(int reader) {
    if (!dismissed.add(reader)) {
      return;
    }
    if (isBounded) {
      context.signalNoMoreSplits(reader);
    } else {
      context.sendEventToSourceReader(reader, Signal.IDLE);
    }
  }

  /** Returns whether the readers have emitted every row of the snapshot. */
  boolean isSnapshotRead() {
    boolean isFollowing = !isBounded && changes == null;
    return isPlanned
        && ranges.isEmpty()
        && (snapshotEnd.isCheckpointed()
            || isFollowing
            || waiting.size() == context.currentParallelism());
  }

  int follower() {
    return follower;
  }

  /** Returns a count for a metric, which another thread may read. */
  long unassignedCount() {
    return ranges.size() + (changes == null ? 0 : 1);
  }

  List<CellarSplit> unassigned() {
    List<CellarSplit> splits = new ArrayList<>(ranges);
    if (changes != null) {
      splits.add(changes);
    }
    return splits;
  }
}
