package io.cellardb.testing.hbase;

import io.cellardb.testing.HBaseControl;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The region servers that a test has asked for, all played by one server. The loss of one of
 * several breaks connections and scanners, as a failover does. The loss of the last is an outage.
 */
public final class RegionServers {
  private final ClusterProcess process;
  private final HBaseControl hbase;

  /** By index. As in HBase, a stopped server keeps its index until the test has waited for it. */
  private final List<Boolean> isLive;

  private boolean isShutDown;

  RegionServers(ClusterProcess process, HBaseControl hbase, int count) {
    this.process = process;
    this.hbase = hbase;
    isLive = new ArrayList<>(Collections.nCopies(Math.max(count, 1), true));
  }

  public synchronized int countLive() {
    return hbase.isRunning() ? Collections.frequency(isLive, true) : 0;
  }

  /** Returns the index of the first live server, which holds all regions; -1 if there is none. */
  public synchronized int firstLive() {
    return isLive.indexOf(true);
  }

  /** Adds a server. Throws if the cluster has been shut down. */
  public synchronized void start() throws IOException {
    if (isShutDown) {
      throw new IOException("cannot start a region server: the mini cluster has been shut down");
    }
    hbase.start();
    isLive.add(true);
  }

  /**
   * Stops or kills a server, if it is live. Throws IndexOutOfBoundsException for an unknown one.
   */
  public synchronized void stop(int index, boolean isKill) throws IOException {
    if (isLive.set(index, false)) {
      notifyAll();
      takeDown(isKill);
      if (isLive.contains(true)) {
        hbase.start();
      }
    }
  }

  /** Waits until this server has stopped, and gives up its index. */
  public synchronized void awaitStop(int index) throws InterruptedException {
    while (isLive.get(index)) {
      wait();
    }
    isLive.remove(index);
  }

  /** Gives up the index of the first stopped server. Returns false if there is none. */
  public synchronized boolean forgetStopped() {
    return isLive.remove(Boolean.FALSE);
  }

  /** Stops or kills all servers for good. Call it once. */
  public synchronized void shutdown(boolean isKill) throws IOException {
    isShutDown = true;
    Collections.fill(isLive, false);
    notifyAll();
    try {
      takeDown(isKill);
    } finally {
      process.release();
    }
  }

  private void takeDown(boolean isKill) throws IOException {
    if (!hbase.isRunning()) {
      return;
    }
    if (isKill) {
      hbase.kill();
    } else {
      hbase.stop();
    }
  }
}
