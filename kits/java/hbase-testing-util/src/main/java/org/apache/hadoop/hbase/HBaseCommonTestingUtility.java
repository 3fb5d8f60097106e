package org.apache.hadoop.hbase;

import io.cellardb.testing.hbase.Ports;
import io.cellardb.testing.internal.TestFolders;
import java.io.File;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of {@link HBaseTestingUtility} that needs no server: a configuration and a folder. It
 * also has the members that the classes of HBase's other test jars use (links/check.sh).
 */
public class HBaseCommonTestingUtility {
  public static final String BASE_TEST_DIRECTORY_KEY = "test.build.data.basedirectory";
  public static final String DEFAULT_BASE_TEST_DIRECTORY = "target/test-data";
  public static final List<Object[]> BOOLEAN_PARAMETERIZED =
      Arrays.asList(new Object[] {false}, new Object[] {true});

  protected static final Logger LOG = LoggerFactory.getLogger(HBaseCommonTestingUtility.class);

  protected final Configuration conf;
  private final File testDir = newTestDir();

  public HBaseCommonTestingUtility() {
    this(null);
  }

  /** Uses this very configuration, not a copy; null stands for a new one. */
  public HBaseCommonTestingUtility(Configuration conf) {
    this.conf = conf == null ? HBaseConfiguration.create() : conf;
  }

  public Configuration getConfiguration() {
    return conf;
  }

  /** Returns a local folder for this instance alone. The caller creates it. */
  public Path getDataTestDir() {
    return new Path(testDir.getPath());
  }

  public Path getDataTestDir(String name) {
    return new Path(getDataTestDir(), name);
  }

  public Path getRandomDir() {
    return new Path(newTestDir().getPath());
  }

  /** Deletes the folder, unless hbase.testing.preserve.testdir is set. Returns false on failure. */
  public boolean cleanupTestDir() {
    return TestFolders.delete(testDir);
  }

  /** As {@link #cleanupTestDir()}, for one subfolder. */
  boolean cleanupTestDir(String name) {
    return deleteDir(new File(testDir, name));
  }

  boolean deleteDir(File folder) {
    return folder == null || TestFolders.delete(folder);
  }

  boolean deleteOnExit() {
    return !TestFolders.arePreserved();
  }

  public static UUID getRandomUUID() {
    return UUID.randomUUID();
  }

  /** Returns a port that is free now. */
  public static int randomFreePort() {
    return Ports.findFree();
  }

  public <E extends Exception> long waitFor(long timeoutMs, Waiter.Predicate<E> predicate)
      throws E {
    return Waiter.waitFor(conf, timeoutMs, predicate);
  }

  public <E extends Exception> long waitFor(
      long timeoutMs, long intervalMs, Waiter.Predicate<E> predicate) throws E {
    return Waiter.waitFor(conf, timeoutMs, intervalMs, predicate);
  }

  public <E extends Exception> long waitFor(
      long timeoutMs, long intervalMs, boolean failIfTimeout, Waiter.Predicate<E> predicate)
      throws E {
    return Waiter.waitFor(conf, timeoutMs, intervalMs, failIfTimeout, predicate);
  }

  private static File newTestDir() {
    String base = System.getProperty(BASE_TEST_DIRECTORY_KEY, DEFAULT_BASE_TEST_DIRECTORY);
    return new File(base, getRandomUUID().toString()).getAbsoluteFile();
  }
}
