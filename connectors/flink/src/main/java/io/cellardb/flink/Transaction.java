package io.cellardb.flink;

import io.cellardb.client.Backoff;
import io.cellardb.client.CellBuffer;
import io.cellardb.client.Server;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;

/**
 * An open transaction, pinned to its server. Loads are sent in the background while the next buffer
 * fills. They may arrive in any order and twice: the server orders them, and drops repeats, by seq.
 */
final class Transaction {
  static final String REMEDY =
      "Its records are written again when the job restarts from its last checkpoint or, without one, from the start.";

  private static final int LOADS_IN_FLIGHT_MAX = 2;
  private static final int FIRST_BUFFER_BYTES = 16 * 1024;
  private static final Duration ROLLBACK_TIMEOUT = Duration.ofSeconds(5);

  private final Shard shard;
  private final Server server;
  private final Committable name;
  private final Dependencies dependencies;
  private final Queue<Future<?>> inFlight = new ArrayDeque<>();
  private final long begunNanos = System.nanoTime();
  private CellBuffer buffer = new CellBuffer(FIRST_BUFFER_BYTES);
  private int nextSeq;
  private long cellCount;

  /** What the transactions of a writer share. */
  record Dependencies(
      SinkSettings settings, String run, ExecutorService senders, WriterMetrics metrics) {}

  /** Begins a transaction, in one attempt; repeating it with the same request is safe. */
  Transaction(Shard shard, Map<String, Object> request, Dependencies dependencies)
      throws IOException {
    this.shard = shard;
    this.dependencies = dependencies;
    server = shard.server();
    String txnId = server.post("/api/transaction/begin", request).get("txn_id").getAsString();
    name =
        new Committable(
            shard.serverId(),
            server.address(),
            (String) request.get("label"),
            txnId,
            dependencies.settings().table(),
            dependencies.run());
  }

  Shard shard() {
    return shard;
  }

  Committable name() {
    return name;
  }

  Duration age() {
    return Duration.ofNanos(System.nanoTime() - begunNanos);
  }

  /** Throws if a load in the background has failed. Does not wait. */
  void checkLoads() throws IOException {
    while (!inFlight.isEmpty() && inFlight.element().isDone()) {
      awaitLoads(inFlight.size() - 1);
    }
  }

  /** Returns whether it has no cell, as after a row that was started but not changed. */
  boolean isEmpty() {
    return cellCount == 0 && buffer.size() == 0;
  }

  /** Returns the buffer to add cells to. It changes with each load. */
  CellBuffer buffer() {
    return buffer;
  }

  /** Sends the buffer if it is full, blocking while too many loads are under way. */
  void sendIfFull() throws IOException {
    int flushBytes = dependencies.settings().flushBytes();
    if (buffer.size() >= flushBytes) {
      send(flushBytes + FIRST_BUFFER_BYTES);
    }
  }

  /** Starts to send what is buffered. */
  void sendRest() throws IOException {
    if (buffer.size() > 0) {
      send(FIRST_BUFFER_BYTES);
    }
  }

  /** Makes the rows durable, but not visible. */
  void prepare() throws IOException {
    finish("prepare", Map.of("expect", Map.of("cells", cellCount)));
  }

  /** Makes the rows durable and visible. */
  void commitInOnePhase() throws IOException {
    finish("commit", Map.of("one_phase", true));
  }

  /** Makes one short attempt to roll back: a hung server must not hold up a cancellation. */
  void rollback() throws IOException {
    server.post("/api/transaction/rollback", parameters(Map.of()), ROLLBACK_TIMEOUT);
  }

  private void finish(String operation, Map<String, Object> more) throws IOException {
    awaitLoads(0);
    try {
      server.retrying(() -> server.post("/api/transaction/" + operation, parameters(more)));
    } catch (IOException e) {
      throw failure(operation, e);
    }
  }

  private void send(int nextCapacityBytes) throws IOException {
    awaitLoads(LOADS_IN_FLIGHT_MAX - 1);
    CellBuffer cells = buffer;
    buffer = new CellBuffer(nextCapacityBytes);
    cellCount += cells.cellCount();
    Map<String, Object> query =
        parameters(Map.of("table", dependencies.settings().table(), "seq", nextSeq++));
    dependencies.metrics().countBytes(cells.size());
    inFlight.add(dependencies.senders().submit(() -> load(query, cells)));
  }

  private Void load(Map<String, Object> query, CellBuffer cells) throws IOException {
    long startedNanos = System.nanoTime();
    server.retrying(() -> server.load("/api/transaction/load", query, cells));
    dependencies.metrics().setSendTime((System.nanoTime() - startedNanos) / 1_000_000);
    return null;
  }

  private void awaitLoads(int remaining) throws IOException {
    while (inFlight.size() > remaining) {
      try {
        // A load that failed stays in the queue, so that no prepare or commit can follow it.
        inFlight.element().get();
        inFlight.remove();
      } catch (InterruptedException e) {
        throw Backoff.interrupted();
      } catch (ExecutionException e) {
        throw failure("load", e.getCause());
      }
    }
  }

  private Map<String, Object> parameters(Map<String, Object> more) {
    Map<String, Object> all = new HashMap<>(more);
    all.putAll(Map.of("label", name.label(), "txn_id", name.txnId(), "server_id", name.serverId()));
    return all;
  }

  private IOException failure(String operation, Throwable cause) {
    return new IOException(
        "Cannot %s transaction %s: %s. %s"
            .formatted(operation, name.label(), cause.getMessage(), REMEDY),
        cause);
  }
}
