package io.cellardb.flink.source;

/** A TSO of one store. Stored in checkpoints. */
record Position(String serverId, long tso) {}
