package io.cellardb.flink.source;

import java.time.Duration;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews and releases an enumerator's pin. Once a checkpoint or savepoint names the pin, it is
 * never released and ends with its lease, because Flink does not tell which states are retained.
 *
 * <p>The fields change only on the coordinator's thread, but Flink closes from another one.
 */
final class PinLease implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PinLease.class);

  private final SplitEnumeratorContext<?> context;
  private final TableClient client;
  private final Position pin;
  private final Duration lease;
  private volatile boolean isNamed;
  private volatile boolean isReleased;
  private boolean isReleasing;
  private boolean isRenewing;

  PinLease(SplitEnumeratorContext<?> context, TableClient client, Position pin, Duration lease) {
    this.context = context;
    this.client = client;
    this.pin = pin;
    this.lease = lease;
  }

  /** Records that a state exists whose restore needs the pin. */
  void markNamed() {
    isNamed = true;
  }

  /** Starts the lease again, in the background. That also brings a released pin back. */
  void renew() {
    if (isRenewing) {
      return;
    }
    isRenewing = true;
    isReleasing = false;
    context.callAsync(
        () -> {
          client.renew(pin, lease);
          return null;
        },
        (result, error) -> {
          isRenewing = false;
          isReleased = false;
          if (error != null) {
            // A reader that still needs the pin fails with the remedy.
            LOG.warn("Failed to renew the pin at TSO {}", pin.tso(), error);
          }
        });
  }

  /** Releases the pin in the background, unless a state names it. */
  void release() {
    if (isNamed || isReleasing) {
      return;
    }
    isReleasing = true;
    context.callAsync(
        () -> {
          client.release(pin);
          return null;
        },
        (result, error) -> isReleased = true);
  }

  @Override
  public void close() {
    if (!isNamed && !isReleased) {
      client.release(pin);
    }
  }
}
