package io.cellardb.testing;

import io.cellardb.testing.internal.TestLog;
import org.apache.hadoop.hbase.util.DefaultEnvironmentEdge;
import org.apache.hadoop.hbase.util.EnvironmentEdge;
import org.apache.hadoop.hbase.util.EnvironmentEdgeManager;

/** Warns once if a test replaces HBase's clock, which a server in another process cannot see. */
final class InjectedClockWatch {
  /** A reset installs a new object, so even an injection between two checks is noticed. */
  private final EnvironmentEdge first = EnvironmentEdgeManager.getDelegate();

  private boolean hasWarned;

  synchronized void check() {
    EnvironmentEdge edge = EnvironmentEdgeManager.getDelegate();
    if (!hasWarned && (edge != first || edge.getClass() != DefaultEnvironmentEdge.class)) {
      hasWarned = true;
      TestLog.warn(
          "the server does not follow EnvironmentEdgeManager.injectEdge; to move its clock,"
              + " call advanceClock(Duration) of Cellar, its extension or rule, or the utility");
    }
  }
}
