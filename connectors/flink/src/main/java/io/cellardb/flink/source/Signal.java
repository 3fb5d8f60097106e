package io.cellardb.flink.source;

import org.apache.flink.api.connector.source.SourceEvent;

/** The events between the readers of a source of changes and their enumerator. */
enum Signal implements SourceEvent {
  /** The reader has started without a range of the snapshot. */
  STARTED,
  /** The reader has started with a restored range of the snapshot. */
  STARTED_IN_SNAPSHOT,
  /** The reader of the changes has reached a position that the feed keeps without the pin. */
  PAST_PIN,
  /** The enumerator has no more rows for this reader. */
  IDLE
}
