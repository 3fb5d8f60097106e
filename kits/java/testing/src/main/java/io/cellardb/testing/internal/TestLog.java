package io.cellardb.testing.internal;

/** Writes to standard error, which test runners keep. SLF4J often has no binding in tests. */
public final class TestLog {
  private TestLog() {}

  /** Logs a warning of the kit or of its server. */
  public static void warn(String message) {
    System.err.println("WARN Cellar: " + message);
  }
}
