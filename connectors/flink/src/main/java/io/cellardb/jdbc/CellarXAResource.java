package io.cellardb.jdbc;

import io.cellardb.client.Backoff;
import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import java.io.IOException;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/**
 * The XAResource of one connection. It tracks the branches that it started; any other branch it
 * finds by asking all servers, which is how recovery works.
 */
final class CellarXAResource implements XAResource {
  private final ConnectionSettings settings;
  private final List<Server> servers;
  private final Map<BranchId, Branch> branches = new ConcurrentHashMap<>();
  private Branch current;
  private int timeoutSeconds;
  private long turn;

  CellarXAResource(ConnectionSettings settings, List<Server> servers) {
    this.settings = settings;
    this.servers = servers;
  }

  @Override
  public synchronized void start(Xid xid, int flags) throws XAException {
    BranchId id = BranchId.of(xid);
    if (current != null) {
      throw XaErrors.of(
          XAException.XAER_PROTO, "Cannot start " + id + ": end " + current.id() + " first");
    }
    if (flags == TMNOFLAGS) {
      current = begin(id);
      branches.put(id, current);
    } else if (flags == TMJOIN || flags == TMRESUME) {
      current = known(id);
    } else {
      throw XaErrors.of(XAException.XAER_INVAL, "Cannot start " + id + " with flags " + flags);
    }
  }

  private Branch begin(BranchId id) throws XAException {
    Map<String, Object> options = new HashMap<>(Map.of("request_id", UUID.randomUUID().toString()));
    if (timeoutSeconds > 0) {
      options.put("timeout", timeoutSeconds);
    }
    Branch branch = new Branch(id);
    try {
      if (settings.scattersRows()) {
        List<Server> candidates = settings.writeMode().candidates(servers, turn++);
        return Backoff.firstOf(
            settings.retryTimeout(), candidates, server -> branch.startOn(server, options));
      }
      for (Server server : servers) {
        server.retrying(() -> branch.startOn(server, options));
      }
      return branch;
    } catch (IOException e) {
      discard(branch);
      throw XaErrors.of(e);
    }
  }

  /** Loads rows into the current branch. After a failure the branch can only be rolled back. */
  synchronized void write(WriteStatement statement, List<byte[][]> rows) throws SQLException {
    if (current == null) {
      throw new SQLException(
          "Cannot write outside an XA transaction: enlist the connection's XAResource first",
          "25000");
    }
    if (statement.isDelete() && settings.scattersRows()) {
      current.setRollbackOnly();
      throw new SQLException(settings.scatterRefusal("a delete"), "0A000");
    }
    if (settings.scattersByDefault()) {
      current.setRollbackOnly();
      throw new SQLException(
          "Cannot write to several servers without write_mode: an update could reach another server"
              + " than its row. Use write_mode=hash, or write_mode=random if no row is written twice.",
          "0A000");
    }
    try {
      current.write(statement, rows);
    } catch (IOException | IllegalArgumentException e) {
      current.setRollbackOnly();
      throw new SQLException(
          "Cannot write to " + statement.table() + ": " + e.getMessage(), "40000", e);
    }
  }

  @Override
  public synchronized void end(Xid xid, int flags) throws XAException {
    BranchId id = BranchId.of(xid);
    if (flags != TMSUCCESS && flags != TMSUSPEND && flags != TMFAIL) {
      throw XaErrors.of(XAException.XAER_INVAL, "Cannot end " + id + " with flags " + flags);
    }
    // Flink fails the branches of earlier attempts too, and skips their rollback if this throws.
    if (flags == TMFAIL && !branches.containsKey(id)) {
      return;
    }
    Branch branch = known(id);
    if (flags == TMFAIL) {
      branch.setRollbackOnly();
    }
    if (branch == current) {
      current = null;
    }
  }

  @Override
  public int prepare(Xid xid) throws XAException {
    BranchId id = BranchId.of(xid);
    checkCommittable(id);
    if (coordinator(id).prepare()) {
      return XA_OK;
    }
    branches.remove(id);
    return XA_RDONLY;
  }

  @Override
  public void commit(Xid xid, boolean onePhase) throws XAException {
    BranchId id = BranchId.of(xid);
    if (onePhase) {
      checkCommittable(id);
    }
    Coordinator coordinator = coordinator(id);
    branches.remove(id);
    coordinator.commit(onePhase);
  }

  @Override
  public void rollback(Xid xid) throws XAException {
    BranchId id = BranchId.of(xid);
    Coordinator coordinator = coordinator(id);
    synchronized (this) {
      if (branches.remove(id) == current) {
        current = null;
      }
    }
    coordinator.rollback();
  }

  @Override
  public void forget(Xid xid) throws XAException {
    coordinator(BranchId.of(xid)).forget();
  }

  /** Returns all branches at the start of a scan, and none while it continues. */
  @Override
  public Xid[] recover(int flags) throws XAException {
    if ((flags & ~(TMSTARTRSCAN | TMENDRSCAN)) != 0) {
      throw XaErrors.of(XAException.XAER_INVAL, "Cannot recover with flags " + flags);
    }
    return (flags & TMSTARTRSCAN) == 0
        ? new Xid[0]
        : Coordinator.recover(servers).toArray(new Xid[0]);
  }

  /** Another connection cannot join a branch: it would not know the order of its loads. */
  @Override
  public boolean isSameRM(XAResource other) {
    return other == this;
  }

  /** Returns the time-out of the next branches; 0 stands for the server's default. */
  @Override
  public synchronized int getTransactionTimeout() {
    return timeoutSeconds;
  }

  @Override
  public synchronized boolean setTransactionTimeout(int seconds) throws XAException {
    if (seconds < 0) {
      throw XaErrors.of(XAException.XAER_INVAL, "A time-out cannot be negative: " + seconds);
    }
    timeoutSeconds = seconds;
    return true;
  }

  synchronized void abandonCurrent() {
    if (current != null) {
      current.setRollbackOnly();
      discard(current);
      current = null;
    }
  }

  private synchronized void checkCommittable(BranchId id) throws XAException {
    Branch branch = branches.get(id);
    if (branch != null && branch == current) {
      throw XaErrors.of(XAException.XAER_PROTO, "Branch " + id + " is active: end it first");
    }
    if (branch != null && branch.isRollbackOnly()) {
      discard(branches.remove(id));
      throw XaErrors.of(XAException.XA_RBROLLBACK, "Branch " + id + " failed and was rolled back");
    }
  }

  /** Makes one attempt to roll back a branch that was never prepared. */
  private static void discard(Branch branch) {
    for (Server server : branch.servers()) {
      try {
        server.post("/api/xa/rollback", branch.id().parameters(Map.of()));
      } catch (IOException e) {
        System.getLogger(CellarXAResource.class.getName())
            .log(
                System.Logger.Level.WARNING,
                "Branch " + branch.id() + " is left to its time-out",
                e);
      }
    }
  }

  private Branch known(BranchId id) throws XAException {
    Branch branch = branches.get(id);
    if (branch == null) {
      throw XaErrors.of(
          XAException.XAER_NOTA, "Branch " + id + " was not started on this connection");
    }
    return branch;
  }

  private Coordinator coordinator(BranchId id) {
    Branch branch = branches.get(id);
    return new Coordinator(
        branch == null ? servers : branch.servers(), id, !settings.scattersRows());
  }
}
