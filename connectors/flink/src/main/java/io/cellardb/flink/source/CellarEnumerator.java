package io.cellardb.flink.source;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.apache.flink.api.connector.source.SourceEvent;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pins a TSO, plans one split for each region and key range and one for the changes, and keeps the
 * pin while the job or a restart needs it. Calls to the server run on Flink's worker thread and
 * change no field; their handlers do.
 */
final class CellarEnumerator implements SplitEnumerator<CellarSplit, EnumeratorState> {
  private static final Logger LOG = LoggerFactory.getLogger(CellarEnumerator.class);
  private static final int RENEWALS_PER_LEASE = 4;
  private static final int NO_READER = -1;

  private final SplitEnumeratorContext<CellarSplit> context;
  private final SourceSettings settings;
  private final TableClient client;
  private final SplitAssigner assigner;
  private final Milestone snapshotEnd;
  private final Milestone pinEnd;

  /** Null if the job starts without state. */
  private final EnumeratorState restored;

  /** Null until the snapshot is planned. */
  private Position pin;

  private volatile PinLease lease;
  private int readerPastPin = NO_READER;

  CellarEnumerator(
      SplitEnumeratorContext<CellarSplit> context, SourceSettings settings, EnumeratorState state)
      throws IOException {
    this.context = context;
    this.settings = settings;
    restored = state;
    client = new TableClient(settings.selection());
    snapshotEnd = new Milestone(state != null && state.isSnapshotRead);
    pinEnd = new Milestone(state != null && !state.needsPin());
    assigner = new SplitAssigner(context, settings, snapshotEnd);
  }

  @Override
  public void start() {
    checkRestored();
    context.metricGroup().setUnassignedSplitsGauge(assigner::unassignedCount);
    if (restored == null || restored.pin == null) {
      startStep(() -> client.retrying(client::regions), this::takePin);
    } else {
      pin = restored.pin;
      PinLease named = new PinLease(context, client, pin, settings.pinLease());
      named.markNamed();
      lease = named;
      assigner.plan(restored.unassigned, restored.follower());
      renewIfNeeded();
    }
    long periodMs = settings.pinLease().toMillis() / RENEWALS_PER_LEASE;
    context.callAsync(() -> null, (result, error) -> renewIfNeeded(), periodMs, periodMs);
  }

  private void checkRestored() {
    if (restored != null) {
      settings.checkRestored(restored.query);
    }
  }

  private <T> void startStep(Callable<T> call, Consumer<T> next) {
    context.callAsync(
        call,
        (result, error) -> {
          if (error != null) {
            throw Failures.atStart(settings.recovery(), error);
          }
          next.accept(result);
        });
  }

  private void takePin(List<KeyRange> regions) {
    startStep(
        () -> client.retrying(() -> client.pin(settings.pinLease())),
        at -> {
          lease = new PinLease(context, client, at, settings.pinLease());
          startStep(() -> plan(regions, at), splits -> planned(splits, at));
        });
  }

  private List<CellarSplit> plan(List<KeyRange> regions, Position at) throws IOException {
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

  private void planned(List<CellarSplit> splits, Position at) {
    LOG.info("Reading table {} as of TSO {}", settings.selection().table(), at.tso());
    pin = at;
    assigner.plan(splits, 0);
    advance();
  }

  @Override
  public void addReader(int reader) {
    assigner.reset(reader, List.of());
  }

  @Override
  public void handleSplitRequest(int reader, String hostname) {
    assigner.requested(reader);
    advance();
  }

  @Override
  public void handleSourceEvent(int reader, SourceEvent event) {
    if (event == Signal.PAST_PIN) {
      readerPastPin = reader;
    } else {
      assigner.started(reader, event == Signal.STARTED_IN_SNAPSHOT);
    }
    advance();
  }

  @Override
  public void addSplitsBack(List<CellarSplit> splits, int reader) {
    assigner.reset(reader, splits);
    readerPastPin = readerPastPin == reader ? NO_READER : readerPastPin;
    snapshotEnd.rewind();
    pinEnd.rewind();
    renewIfNeeded();
    advance();
  }

  @Override
  public EnumeratorState snapshotState(long checkpointId) {
    // A checkpoint that races with the refusal must not relabel the state.
    checkRestored();
    boolean isSnapshotRead = assigner.isSnapshotRead();
    if (isSnapshotRead) {
      snapshotEnd.reachedBefore(checkpointId);
    }
    boolean needsPin = !isPastPin();
    if (!needsPin) {
      pinEnd.reachedBefore(checkpointId);
    } else if (pin != null) {
      lease.markNamed();
    }
    return new EnumeratorState(
        settings.query(),
        pin,
        assigner.unassigned(),
        isSnapshotRead,
        needsPin,
        assigner.follower());
  }

  @Override
  public void notifyCheckpointComplete(long checkpointId) {
    snapshotEnd.completed(checkpointId);
    pinEnd.completed(checkpointId);
    assigner.checkpointCompleted();
    advance();
  }

  private void advance() {
    assigner.assign();
    if (lease != null && isPastPin() && !mayGoBack()) {
      lease.release();
    }
  }

  private void renewIfNeeded() {
    // Without checkpoints, a source of changes would keep all history and WAL for ever.
    boolean isEndless = settings.mode() == ScanMode.CDC && !settings.recovery().takesCheckpoints();
    if (lease != null && (!isPastPin() || (mayGoBack() && !isEndless))) {
      lease.renew();
    }
  }

  /** Returns whether the readers need the pin no more, unless they go back. */
  private boolean isPastPin() {
    return pinEnd.isCheckpointed()
        || (assigner.isSnapshotRead()
            && (settings.mode() == ScanMode.BOUNDED || readerPastPin != NO_READER));
  }

  /** Returns whether a restart, or a restore of the last checkpoint, would need the pin. */
  private boolean mayGoBack() {
    JobRecovery recovery = settings.recovery();
    return !pinEnd.isCheckpointed() && (recovery.mayRestart() || recovery.takesCheckpoints());
  }

  @Override
  public void close() {
    if (lease != null) {
      lease.close();
    }
  }
}
