package io.cellardb.testing;

import java.io.IOException;

/**
 * Takes HBase down and brings it back, for tests of outages. Rows, fixtures and ports are kept;
 * connections and scanners are lost. ZooKeeper keeps answering. Each call returns when it has taken
 * effect, may be repeated, and throws IOException once the server has been closed.
 */
public final class HBaseControl {
  private final ServerProcess process;
  private volatile boolean isStopped;

  HBaseControl(ServerProcess process) {
    this.process = process;
  }

  /** Stops HBase after the running requests have finished. */
  public void stop() throws IOException {
    takeDown("stop");
  }

  /** Stops HBase at once. Running requests get no response, but may take effect. */
  public void kill() throws IOException {
    takeDown("kill");
  }

  /** Starts HBase again, unless it is running. */
  public synchronized void start() throws IOException {
    process.command("start");
    isStopped = false;
  }

  /** Returns false during an outage, and once the server has been closed. */
  public boolean isRunning() {
    return !isStopped && process.isRunning();
  }

  private synchronized void takeDown(String command) throws IOException {
    isStopped = true;
    process.command(command);
    process.command("start-zookeeper");
  }
}
