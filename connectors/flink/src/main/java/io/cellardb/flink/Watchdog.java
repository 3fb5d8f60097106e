package io.cellardb.flink;

import com.google.gson.JsonObject;
import io.cellardb.client.CellarException;
import io.cellardb.client.Server;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Fails a writer whose transaction the server has aborted. Without checkpoints, or while none
 * completes, the job would otherwise run on without those rows.
 */
final class Watchdog {
  /** Also the longest wait for a server, so that a hung one does not stop the writer. */
  private static final Duration PERIOD = Duration.ofSeconds(5);

  private final SinkSettings settings;

  /** Handed to the committer and not known to be committed, the oldest first. */
  private final List<Prepared> prepared = new ArrayList<>();

  private record Prepared(Server server, Committable name) {}

  Watchdog(SinkSettings settings) {
    this.settings = settings;
  }

  Duration period() {
    Duration half = settings.transactionTimeout().dividedBy(2);
    return half.compareTo(PERIOD) < 0 ? half : PERIOD;
  }

  void watchPrepared(Transaction transaction) {
    if (!settings.isSkipped(transaction.name().label())) {
      prepared.add(new Prepared(transaction.shard().server(), transaction.name()));
    }
  }

  /** Throws if the open transaction has timed out, was aborted, or has a refused load. */
  void checkOpen(Transaction transaction) throws IOException {
    transaction.checkLoads();
    Committable name = transaction.name();
    if (transaction.age().compareTo(settings.transactionTimeout()) > 0) {
      throw lost(name, "TIMEOUT");
    }
    if (transaction.age().compareTo(period()) > 0) {
      String fate = fate(transaction.shard().server(), name);
      if (fate != null && !fate.equals("OPEN")) {
        throw lost(name, fate);
      }
    }
  }

  /** Throws if the oldest prepared transaction, which is the first to time out, was aborted. */
  void checkPrepared() throws IOException {
    if (prepared.isEmpty() || !isCommitted(prepared.get(0))) {
      return;
    }
    // Commits are made in order, so all before the newest committed one are done.
    int newest = prepared.size() - 1;
    while (newest > 0 && !isCommitted(prepared.get(newest))) {
      newest--;
    }
    prepared.subList(0, newest + 1).clear();
  }

  private static boolean isCommitted(Prepared transaction) throws IOException {
    String fate = fate(transaction.server(), transaction.name());
    if (fate == null || fate.equals("PREPARED")) {
      return false;
    }
    // The server forgets committed transactions after a while.
    if (fate.equals("COMMITTED") || fate.equals("TXN_NOT_FOUND")) {
      return true;
    }
    throw lost(transaction.name(), fate);
  }

  /**
   * Returns the state, the reason of an abort or TXN_NOT_FOUND; null if the server does not say.
   */
  private static String fate(Server server, Committable name) throws IOException {
    try {
      Map<String, String> query = Map.of("txn_id", name.txnId(), "server_id", name.serverId());
      JsonObject status = server.get("/api/transaction/status", query, PERIOD);
      return status.get(status.has("reason") ? "reason" : "state").getAsString();
    } catch (CellarException e) {
      return e.code().equals("TXN_NOT_FOUND") ? e.code() : null;
    }
  }

  private static IOException lost(Committable name, String reason) {
    String cause =
        switch (reason) {
          case "TIMEOUT" ->
              "no checkpoint came within sink.transaction-timeout. Set"
                  + " execution.checkpointing.interval, or a longer time-out";
          case "PREPARED_TIMEOUT" ->
              "no checkpoint completed within sink.prepared-timeout. Find out why checkpoints fail";
          case "TXN_NOT_FOUND" -> "the server was restarted";
          default -> "the server aborted it (" + reason + ")";
        };
    return new IOException(
        "Transaction %s on %s is lost: %s. %s"
            .formatted(name.label(), name.address(), cause, Transaction.REMEDY));
  }
}
