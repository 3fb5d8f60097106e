package io.cellardb.flink;

/**
 * A prepared transaction, as a checkpoint holds it. It belongs to the server with this id; the
 * address is where that server was when the transaction began. Version 1 has no table and no run.
 */
public record Committable(
    String serverId, String address, String label, String txnId, String table, String run) {

  /** Makes a committable of version 1. */
  public Committable(String serverId, String address, String label, String txnId) {
    this(serverId, address, label, txnId, null, null);
  }
}
