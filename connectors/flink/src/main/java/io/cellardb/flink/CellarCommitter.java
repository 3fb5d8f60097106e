package io.cellardb.flink;

import com.google.gson.JsonObject;
import io.cellardb.client.Backoff;
import io.cellardb.client.CellarException;
import io.cellardb.client.Server;
import io.cellardb.client.TableInfo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.connector.sink2.Committer;
import org.apache.flink.api.connector.sink2.CommitterInitContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Commits the prepared transactions of a completed checkpoint.
 *
 * <p>It retries by itself and returns only when all are committed: cells get the time of their
 * commit, so a later checkpoint must not overtake, and Flink's own retries do not pause. After
 * {@code signalFailedWithKnownReason} Flink drops the data and goes on, so that is only for labels
 * that are skipped or belong to another table.
 */
final class CellarCommitter implements Committer<Committable> {
  private static final Logger LOG = LoggerFactory.getLogger(CellarCommitter.class);

  private final SinkSettings settings;
  private final List<Server> servers;
  private final String jobId;
  private final long restoredCheckpoint;

  CellarCommitter(SinkSettings settings, CommitterInitContext context) throws IOException {
    jobId = Starts.jobId(context.getJobInfo(), settings);
    restoredCheckpoint = context.getRestoredCheckpointId().orElse(0);
    this.settings = settings;
    servers = Server.all(settings.connection());
  }

  @Override
  public void commit(Collection<CommitRequest<Committable>> requests) throws IOException {
    Backoff backoff = new Backoff(settings.commitTimeout());
    Map<CommitRequest<Committable>, CellarException> failures = commitEach(requests);
    while (!failures.isEmpty()
        && failures.values().stream().allMatch(CellarException::isRetryable)
        && backoff.pause()) {
      failures = commitEach(failures.keySet());
    }
    if (failures.isEmpty()) {
      return;
    }
    List<String> messages = new ArrayList<>();
    failures.forEach((request, cause) -> messages.add(explain(request.getCommittable(), cause)));
    var first = failures.entrySet().iterator().next();
    IOException error = new IOException(String.join("\n", messages), first.getValue());
    first.getKey().signalFailedWithUnknownReason(error);
    throw error;
  }

  /** Makes one attempt for each, so that one server's failure does not hold up the others. */
  private Map<CommitRequest<Committable>, CellarException> commitEach(
      Collection<CommitRequest<Committable>> requests) throws IOException {
    Map<CommitRequest<Committable>, CellarException> failures = new LinkedHashMap<>();
    for (CommitRequest<Committable> request : requests) {
      Committable committable = request.getCommittable();
      String label = committable.label();
      Label parsed = Label.parse(label);
      try {
        if (parsed.checkpoint() <= restoredCheckpoint && !claim(committable, parsed)) {
          LOG.warn(
              "Leaving {} alone: it writes another table than {}. If its job has ended for good, run `cellar txn commit {} --server {}`.",
              label,
              settings.table(),
              label,
              committable.address());
          request.signalFailedWithKnownReason(new IOException(label + " is of another table"));
        } else if (commitOnItsServer(committable)) {
          request.signalAlreadyCommitted();
        }
      } catch (CellarException e) {
        if (isGone(e) && settings.isSkipped(label)) {
          LOG.error("Skipping {} as sink.skip-labels asks: {}", label, e.getMessage());
          request.signalFailedWithKnownReason(e);
        } else {
          LOG.warn("Commit of {} failed: {}", label, e.getMessage());
          failures.put(request, e);
        }
      }
    }
    return failures;
  }

  /** Returns whether it was committed before. */
  private boolean commitOnItsServer(Committable committable) throws IOException {
    return onItsServer(
            committable, server -> server.post("/api/transaction/commit", nameOf(committable)))
        .get("already")
        .getAsBoolean();
  }

  /**
   * Returns whether a restored transaction is this job's to commit: a copy that writes another
   * table leaves it to the original. Flink restores the committer before the writer, so this also
   * throws if the start will be refused.
   */
  private boolean claim(Committable committable, Label label) throws IOException {
    if (committable.table() != null && !settings.writesTo(committable.table())) {
      return false;
    }
    JsonObject status =
        onItsServer(
            committable, server -> server.get("/api/transaction/status", nameOf(committable)));
    if (status.has("tables")
        && !settings.writesTo(status.getAsJsonArray("tables").get(0).getAsString())) {
      return false;
    }
    if (status.get("state").getAsString().equals("COMMITTED")) {
      return true;
    }
    long txnId = Long.parseLong(committable.txnId());
    Map<String, Object> origin =
        Starts.origin(
            committable.run(), settings.table(), label.prefix(), restoredCheckpoint, txnId);
    Map<String, Object> request =
        Starts.request(settings, jobId, settings.labelPrefix(), List.of(origin));
    request.put("server_id", committable.serverId());
    onItsServer(committable, server -> Starts.post(server, "check", request));
    for (Server server : servers) {
      checkTable(server);
    }
    return true;
  }

  private void checkTable(Server server) throws IOException {
    try {
      TableInfo.ofWritable(server, settings.table(), settings.families());
    } catch (CellarException e) {
      // A server that is down does not hold up the commits of the others.
      if (!e.isRetryable()) {
        throw e;
      }
    }
  }

  private static Map<String, String> nameOf(Committable committable) {
    return Map.of(
        "label",
        committable.label(),
        "txn_id",
        committable.txnId(),
        "server_id",
        committable.serverId());
  }

  /** Finds the server by its id, wherever it is now. The request must name that id. */
  private JsonObject onItsServer(
      Committable committable, Backoff.AttemptOn<Server, JsonObject> request) throws IOException {
    List<Server> candidates = new ArrayList<>(servers);
    candidates.sort(
        Comparator.comparing(server -> !server.address().equals(committable.address())));
    CellarException unreachable = null;
    for (Server server : candidates) {
      try {
        return request.run(server);
      } catch (CellarException e) {
        if (e.isRetryable()) {
          unreachable = unreachable == null ? e : unreachable;
        } else if (!e.code().equals("WRONG_SERVER")) {
          throw e;
        }
      }
    }
    String message = "No server of the URL has the id " + committable.serverId();
    throw unreachable != null
        ? unreachable
        : new CellarException("WRONG_SERVER", false, message, null);
  }

  private static boolean isGone(CellarException error) {
    return List.of(
            "TXN_ABORTED", "TXN_NOT_FOUND", "TXN_ID_MISMATCH", "TXN_DATA_CORRUPT", "WRONG_SERVER")
        .contains(error.code());
  }

  private static String explain(Committable committable, CellarException cause) {
    String label = committable.label();
    String target = label + " --server " + committable.address();
    String start = "Cannot commit transaction " + label + ". " + cause.getMessage() + ". ";
    String skip = "set 'sink.skip-labels' = '" + label + "'";
    if (cause.code().equals("WRONG_SERVER")) {
      return start
          + "Add that server to the URL, or run `cellar txn commit "
          + target
          + "` and "
          + skip
          + ". A copy of a running job that writes to other servers only needs that option.";
    }
    if (!isGone(cause)) {
      return start
          + "Its rows are kept: restart the job from its last checkpoint, or run"
          + " `cellar txn commit "
          + target
          + "`.";
    }
    String fate =
        cause.code().equals("TXN_NOT_FOUND")
            ? "If it is older than the server's label_keep_max_second, it may have been committed"
                + " and forgotten; otherwise its rows are lost. "
            : "Its rows are not in the table. ";
    return start
        + fate
        + "Inspect it with `cellar txn show "
        + target
        + "`. Then restore an"
        + " earlier savepoint with 'sink.allow-replay' = 'true', or "
        + skip
        + " to go on without it.";
  }

  @Override
  public void close() {
    // The HTTP client of Java 17 has no close method; it ends when it is collected.
  }
}
