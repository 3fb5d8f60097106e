package io.cellardb.flink;

import java.util.List;
import java.util.Map;

/**
 * What a checkpoint holds of one writer.
 *
 * @param labelPrefix null for an at-least-once writer
 * @param run the servers' name for this sink of this submission; null in version 1
 * @param lastTxnIds by server id, a TSO below the ids of the writer's later transactions; it bounds
 *     the search for commits after the checkpoint
 * @param hashShards the ids of the servers under write_mode=hash, in order; otherwise empty
 */
public record WriterState(
    String table,
    String labelPrefix,
    String run,
    Map<String, Long> lastTxnIds,
    List<String> hashShards) {}
