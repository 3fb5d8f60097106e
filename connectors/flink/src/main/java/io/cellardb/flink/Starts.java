package io.cellardb.flink;

import com.google.gson.JsonObject;
import io.cellardb.client.CellarException;
import io.cellardb.client.Server;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.JobInfo;
import org.apache.flink.runtime.execution.SuppressRestartsException;
import org.slf4j.LoggerFactory;

/** The requests with which the writer and the committer ask a server whether the job may start. */
final class Starts {
  private Starts() {}

  /** Returns an id of this submission. Flink's own repeats where it is fixed by configuration. */
  static String jobId(JobInfo job, SinkSettings settings) {
    return job.getJobId() + "." + settings.submitter();
  }

  static Map<String, Object> request(
      SinkSettings settings, String jobId, String prefix, List<Map<String, Object>> origins) {
    Map<String, Object> request = new HashMap<>();
    request.put("job_id", jobId);
    request.put("table", settings.table());
    request.put("prefix", prefix);
    request.put("from", origins);
    request.put("allow_replay", settings.allowReplay() || !settings.exactlyOnce());
    return request;
  }

  /** Describes a restored state. {@code run} is null in a state of version 1. */
  static Map<String, Object> origin(
      String run, String table, String prefix, long checkpoint, long afterTxnId) {
    Map<String, Object> origin = new HashMap<>();
    origin.put("run", run);
    origin.put("table", table);
    origin.put("prefix", prefix);
    origin.put("checkpoint", checkpoint);
    origin.put("after", Long.toString(afterTxnId));
    return origin;
  }

  /** Makes one attempt. A refusal of the start ends the job, because a restart would not help. */
  static JsonObject post(Server server, String operation, Map<String, Object> request)
      throws IOException {
    try {
      return server.post("/api/transaction/" + operation, request);
    } catch (CellarException e) {
      switch (e.code()) {
        case "REPLAY" ->
            throw refusal(
                e,
                "Start from the latest checkpoint, give a new job its own sink.label-prefix, or"
                    + " set sink.allow-replay.");
        case "SUPERSEDED" ->
            throw refusal(
                e,
                "If both jobs are meant to run, give each its own sink.label-prefix, and do not"
                    + " start one from a savepoint of the other.");
        default -> throw e;
      }
    }
  }

  /** As {@link #post}, but returns null if the server may answer later. */
  static JsonObject postIfReachable(Server server, String operation, Map<String, Object> request)
      throws IOException {
    try {
      return post(server, operation, request);
    } catch (CellarException e) {
      if (!e.isRetryable()) {
        throw e;
      }
      LoggerFactory.getLogger(Starts.class).warn("Going on for now: {}", e.getMessage());
      return null;
    }
  }

  private static SuppressRestartsException refusal(CellarException cause, String remedy) {
    return new SuppressRestartsException(
        new CellarException(cause.code(), false, cause.getMessage() + ". " + remedy, null));
  }
}
