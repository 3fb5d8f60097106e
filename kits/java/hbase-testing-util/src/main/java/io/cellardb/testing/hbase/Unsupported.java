package io.cellardb.testing.hbase;

/** The errors for the parts of HBase's mini cluster that Cellar cannot stand in for. */
public final class Unsupported {
  private Unsupported() {}

  /** Returns the error for a call that needs a master or region server in this JVM. */
  public static UnsupportedOperationException internals(String call) {
    return because(
        call,
        "it needs the insides of a region server or master, and Cellar is one process outside this JVM",
        "use Admin and Table, or keep this test on HBase's mini cluster");
  }

  /** Returns the error for a call that needs HDFS. */
  public static UnsupportedOperationException hdfs(String call) {
    return because(call, "Cellar has no HDFS", "use getTestFileSystem(), which is a private one");
  }

  /** Returns the error for a call that needs a ZooKeeper apart from the server. */
  public static UnsupportedOperationException zooKeeper(String call) {
    return because(
        call,
        "Cellar is its own ZooKeeper, with read-only znodes",
        "use startMiniZKCluster(), or Curator's TestingServer for znodes of your own");
  }

  /** Returns an error with this cause and remedy. */
  public static UnsupportedOperationException because(String call, String cause, String remedy) {
    return new UnsupportedOperationException(
        call + " is not supported by Cellar: " + cause + "; " + remedy);
  }
}
