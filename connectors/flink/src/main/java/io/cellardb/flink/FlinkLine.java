package io.cellardb.flink;

import org.apache.flink.FlinkVersion;

/** Each jar is built for one line of Flink. On the other it would fail with a linkage error. */
public final class FlinkLine {
  private FlinkLine() {}

  /** Throws IllegalStateException if the jar is not built for the Flink that runs it. */
  public static void check() {
    check(VersionedSink.LINE, FlinkVersion.current().toString());
  }

  static void check(String builtFor, String running) {
    String needed = running.startsWith("1.") ? "1.20" : "2";
    if (!needed.equals(builtFor)) {
      throw new IllegalStateException(
          ("This Cellar connector is built for Flink %s, but runs on Flink %s. Use"
                  + " flink-connector-cellar-%s.jar, whose Maven version ends in -%3$s.")
              .formatted(builtFor, running, needed));
    }
  }
}
