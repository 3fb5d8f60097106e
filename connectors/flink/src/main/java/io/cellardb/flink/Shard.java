package io.cellardb.flink;

import io.cellardb.client.Server;
import io.cellardb.client.TableInfo;

/** A server that has admitted a writer. Only exactly-once uses the producer and its epoch. */
record Shard(Server server, TableInfo table, String producer, long epoch) {
  String serverId() {
    return table.serverId();
  }
}
