package io.cellardb.flink;

import com.google.gson.JsonObject;
import io.cellardb.client.Server;
import io.cellardb.client.TableInfo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the servers over from earlier jobs and attempts, in two steps that the servers decide.
 *
 * <p>A starting writer joins its run, which may be refused and touches no other job. It takes over
 * at its first checkpoint: Flink triggers that only when all tasks run, so by then no subtask, sink
 * or server has refused the start, and the restored transactions are committed.
 */
final class Recovery {
  private static final Logger LOG = LoggerFactory.getLogger(Recovery.class);

  private final SinkSettings settings;
  private final CellarSerializer<?> serializer;
  private final Subtask subtask;
  private final long restoredCheckpoint;
  private final List<WriterState> states;
  private final Map<String, Long> lastTxnIds = new HashMap<>();
  private final Map<Shard, Map<String, Object>> takeovers = new HashMap<>();
  private final Set<Shard> written = new HashSet<>();
  private long lastCheckpoint;
  private boolean running;

  /** {@code sinkId} tells the sinks of one job apart. */
  record Subtask(String jobId, String sinkId, int index, int parallelism) {
    String run() {
      return jobId + ":" + sinkId;
    }
  }

  /** {@code restoredCheckpoint} is 0 for a job that starts without state. */
  Recovery(
      SinkSettings settings,
      CellarSerializer<?> serializer,
      Subtask subtask,
      long restoredCheckpoint,
      Collection<WriterState> restored) {
    this.settings = settings;
    this.serializer = serializer;
    this.subtask = subtask;
    this.restoredCheckpoint = restoredCheckpoint;
    lastCheckpoint = restoredCheckpoint;
    states = restored.stream().filter(state -> state.labelPrefix() != null).toList();
    restored.forEach(
        state -> state.lastTxnIds().forEach((id, txn) -> lastTxnIds.merge(id, txn, Math::max)));
  }

  /** Joins the run on a server, in one attempt, which may be repeated. */
  Shard open(Server server) throws IOException {
    TableInfo table = TableInfo.ofWritable(server, settings.table(), settings.families());
    serializer.open(table);
    if (!settings.exactlyOnce() && states.isEmpty()) {
      return new Shard(server, table, null, 0);
    }
    // At-least-once joins only to clean up after the exactly-once job that it resumes.
    String prefix = settings.exactlyOnce() ? settings.labelPrefix() : states.get(0).labelPrefix();
    Map<String, Object> request =
        Starts.request(settings, subtask.jobId(), prefix, origins(table.serverId()));
    request.put("sink", subtask.sinkId());
    JsonObject joined = Starts.post(server, "join", withSubtask(request, table));
    Shard shard =
        new Shard(
            server, table, joined.get("producer").getAsString(), joined.get("epoch").getAsLong());
    String since = joined.get("since").getAsString();
    takeovers.put(shard, Map.of("run", subtask.run(), "epoch", shard.epoch(), "since", since));
    lastTxnIds.put(shard.serverId(), Long.valueOf(since));
    return shard;
  }

  private List<Map<String, Object>> origins(String serverId) {
    if (restoredCheckpoint == 0) {
      return List.of(Starts.origin(null, settings.table(), settings.labelPrefix(), 0, 0));
    }
    List<Map<String, Object>> origins = new ArrayList<>();
    for (WriterState state : states) {
      // Once the job runs, other subtasks commit on a server that this one could not reach.
      if (!running || !subtask.run().equals(state.run())) {
        long after = state.lastTxnIds().getOrDefault(serverId, 0L);
        origins.add(
            Starts.origin(
                state.run(), state.table(), state.labelPrefix(), restoredCheckpoint, after));
      }
    }
    return origins;
  }

  /**
   * Takes over the servers that were joined. {@code settled} says that a checkpoint is being taken.
   * A server that got no row and is unreachable is left for the next call.
   */
  void takeOver(boolean settled) throws IOException {
    for (Shard shard : List.copyOf(takeovers.keySet())) {
      Map<String, Object> request = withSubtask(takeovers.get(shard), shard.table());
      request.put("settled", settled);
      Server server = shard.server();
      JsonObject answer =
          written.contains(shard)
              ? server.retrying(() -> Starts.post(server, "takeover", request))
              : Starts.postIfReachable(server, "takeover", request);
      if (answer != null) {
        LOG.info("Took over on {}, and rolled back {}", server.address(), answer.get("aborted"));
        lastTxnIds.put(shard.serverId(), answer.get("since").getAsLong());
        takeovers.remove(shard);
      }
    }
  }

  /** Returns false for a subtask that got no state from the restored checkpoint. */
  boolean knowsOrigin() {
    return restoredCheckpoint == 0 || !states.isEmpty();
  }

  /** Called when the writer starts to take records. */
  void markRunning() {
    running = true;
  }

  void markBegun(Transaction transaction) {
    written.add(transaction.shard());
    lastTxnIds.put(transaction.name().serverId(), Long.valueOf(transaction.name().txnId()));
  }

  long lastCheckpoint() {
    return lastCheckpoint;
  }

  /** Returns the state for a checkpoint, which becomes the last one. */
  WriterState snapshot(long checkpoint, List<String> hashShards) {
    lastCheckpoint = checkpoint;
    return new WriterState(
        settings.table(),
        settings.exactlyOnce() ? settings.labelPrefix() : null,
        subtask.run(),
        Map.copyOf(lastTxnIds),
        hashShards);
  }

  private Map<String, Object> withSubtask(Map<String, Object> request, TableInfo table) {
    Map<String, Object> all = new HashMap<>(request);
    all.put("server_id", table.serverId());
    all.put("subtask", subtask.index());
    all.put("parallelism", subtask.parallelism());
    all.put("checkpoint", lastCheckpoint);
    return all;
  }
}
