package io.cellardb.flink.source;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pins a TSO, hands out one split for each region and key range, and then the changes.
 *
 * <p>A row's change must not overtake that row of the snapshot. That holds if one reader emits
 * both, or if a checkpoint has completed in between. An enumerator cannot ask whether the job takes
 * checkpoints, so before changes only the first reader gets splits until one has completed.
 */
final class CellarEnumerator implements SplitEnumerator<CellarSplit, EnumeratorState> {
  private static final Logger LOG = LoggerFactory.getLogger(CellarEnumerator.class);
  private static final int FOLLOWER = 0;
  private static final int RENEWALS_PER_LEASE = 4;
  private static final long NO_CHECKPOINT = Long.MAX_VALUE;

  private final SplitEnumeratorContext<CellarSplit> context;
  private final SourceSettings settings;
  private final TableClient client;
  private final Deque<CellarSplit> ranges = new ArrayDeque<>();

  /** Readers that have asked for a split and have had no answer. */
  private final Set<Integer> waiting = new TreeSet<>();

  /** Readers that were told that no split follows. */
  private final Set<Integer> dismissed = new HashSet<>();

  private String restoredQuery;
  private Position pin;

  /** Null while a reader has it, and in a bounded source. */
  private CellarSplit changes;

  /** The pin that this enumerator renews, or null. The worker thread uses it too. */
  private volatile Position heldPin;

  /** A state exists from which the job might read the snapshot again. */
  private boolean mayBeRestored;

  private boolean takesCheckpoints;

  /** A reader other than the follower may have emitted rows. */
  private boolean isSpread;

  /**
   * The first checkpoint that began after the snapshot's end, and whether such a one is complete.
   */
  private long endCheckpoint = NO_CHECKPOINT;

  private boolean isEndCheckpointed;

  CellarEnumerator(
      SplitEnumeratorContext<CellarSplit> context, SourceSettings settings, EnumeratorState state)
      throws IOException {
    this.context = context;
    this.settings = settings;
    client = new TableClient(settings.selection());
    if (state == null) {
      return;
    }
    restoredQuery = state.query;
    pin = state.pin;
    heldPin = state.isSnapshotRead ? null : pin;
    state.unassigned.forEach(this::add);
    mayBeRestored = pin != null;
    isSpread = pin != null && context.currentParallelism() > 1;
    isEndCheckpointed = state.isSnapshotRead;
  }

  private void add(CellarSplit split) {
    if (split.isChanges()) {
      changes = split;
    } else {
      ranges.add(split);
    }
  }

  @Override
  public void start() {
    if (restoredQuery != null) {
      settings.checkRestored(restoredQuery);
    }
    if (pin == null) {
      context.callAsync(this::plan, this::planned);
    }
    long periodMs = settings.pinLease().toMillis() / RENEWALS_PER_LEASE;
    context.callAsync(this::renew, this::renewed, pin == null ? periodMs : 0, periodMs);
  }

  /** Runs on the worker thread. */
  private List<CellarSplit> plan() throws IOException {
    List<KeyRange> regions = client.retrying(client::regions);
    Position at = client.retrying(() -> client.pin(settings.pinLease()));
    heldPin = at;
    String query = settings.query();
    List<CellarSplit> splits = new ArrayList<>();
    for (KeyRange range : KeyRange.intersection(regions, settings.ranges())) {
      splits.add(CellarSplit.snapshot("range-" + splits.size(), query, at, range));
    }
    if (settings.mode() == ScanMode.CDC) {
      CellarSplit after = CellarSplit.changes(query, at);
      // The server refuses a feed that cannot be right, here before the first row.
      client.retrying(() -> client.follow(after, settings.ignoresTtl())).close();
      splits.add(after);
    }
    return splits;
  }

  private void planned(List<CellarSplit> splits, Throwable error) {
    if (error != null) {
      throw Failures.atStart(error);
    }
    pin = heldPin;
    LOG.info("Reading table {} as of TSO {}", settings.selection().table(), pin.tso());
    splits.forEach(this::add);
    assign();
  }

  /** Runs on the worker thread. */
  private Void renew() throws IOException {
    Position held = heldPin;
    if (held != null) {
      client.renew(held, settings.pinLease());
    }
    return null;
  }

  private void renewed(Void result, Throwable error) {
    if (error != null) {
      // A reader that still needs the pin fails with the remedy.
      LOG.warn("Failed to renew the pin of table {}", settings.selection().table(), error);
    }
  }

  @Override
  public void addReader(int reader) {
    waiting.remove(reader);
    dismissed.remove(reader);
  }

  @Override
  public void handleSplitRequest(int reader, String hostname) {
    waiting.add(reader);
    assign();
  }

  @Override
  public void addSplitsBack(List<CellarSplit> splits, int reader) {
    addReader(reader);
    splits.forEach(this::add);
    if (!isEndCheckpointed) {
      endCheckpoint = NO_CHECKPOINT;
      heldPin = pin == null || isSnapshotRead() ? heldPin : pin;
    }
    assign();
  }

  private void assign() {
    if (pin == null) {
      return;
    }
    boolean isBounded = settings.mode() == ScanMode.BOUNDED;
    waiting.retainAll(context.registeredReaders().keySet());
    for (int reader : List.copyOf(waiting)) {
      if (ranges.isEmpty() && isBounded) {
        waiting.remove(reader);
        dismissed.add(reader);
        context.signalNoMoreSplits(reader);
      } else if (!ranges.isEmpty() && (isBounded || takesCheckpoints || reader == FOLLOWER)) {
        waiting.remove(reader);
        isSpread |= reader != FOLLOWER;
        context.assignSplit(ranges.remove(), reader);
      }
    }
    if (changes != null && isSnapshotRead() && waiting.contains(FOLLOWER)) {
      assignChanges();
    }
  }

  private void assignChanges() {
    if (isSpread && !isEndCheckpointed) {
      LOG.info("The changes of table {} follow the next checkpoint", settings.selection().table());
      return;
    }
    waiting.remove(FOLLOWER);
    context.assignSplit(changes, FOLLOWER);
    changes = null;
    if (!mayBeRestored) {
      releaseLater();
    }
  }

  private boolean isSnapshotRead() {
    if (pin == null || !ranges.isEmpty()) {
      return false;
    }
    boolean isFollowing = settings.mode() == ScanMode.CDC && changes == null;
    return isEndCheckpointed
        || isFollowing
        || waiting.size() + dismissed.size() == context.currentParallelism();
  }

  @Override
  public EnumeratorState snapshotState(long checkpointId) {
    mayBeRestored |= pin != null;
    boolean isRead = isSnapshotRead();
    endCheckpoint = isRead ? Math.min(endCheckpoint, checkpointId) : endCheckpoint;
    List<CellarSplit> unassigned = new ArrayList<>(ranges);
    if (changes != null) {
      unassigned.add(changes);
    }
    return new EnumeratorState(settings.query(), pin, unassigned, isRead);
  }

  @Override
  public void notifyCheckpointComplete(long checkpointId) {
    takesCheckpoints = true;
    if (checkpointId >= endCheckpoint) {
      isEndCheckpointed = true;
      releaseLater();
    }
    assign();
  }

  private void releaseLater() {
    if (heldPin != null) {
      context.callAsync(this::release, (result, error) -> {});
    }
  }

  private Void release() {
    Position held = heldPin;
    if (held != null) {
      client.release(held);
      heldPin = null;
    }
    return null;
  }

  /** Keeps the pin of an unfinished snapshot for a restore, until its lease ends. */
  @Override
  public void close() {
    if (!mayBeRestored || isSnapshotRead()) {
      release();
    }
  }
}
