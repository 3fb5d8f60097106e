package io.cellardb.testing.hbase;

import io.cellardb.testing.internal.PrivateDisk;
import io.cellardb.testing.internal.TestFolders;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.UUID;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HBaseZKTestingUtility;

/** The methods of HBaseTestingUtility for files. A private disk has the place of HDFS. */
public abstract class FileHelpers extends HBaseZKTestingUtility {
  private PrivateDisk disk;
  private String earlierDefaultFs;
  private Path dirOnTestFs;

  FileHelpers(Configuration given) {
    super(given);
    // HBase would hand the real disk to the users of a running cluster's configuration.
    if (!PrivateDisk.isOpen(defaultFs())) {
      TestFolders.redirectBasics(conf, localDir());
    }
  }

  /** Makes an empty private file system the default one. Returns null: there is no HDFS. */
  public synchronized Object startMiniDFSCluster(int dataNodes) throws Exception {
    if (disk == null) {
      earlierDefaultFs = defaultFs();
      disk = TestFolders.startDisk(conf, localDir());
      dirOnTestFs = null;
    }
    return null;
  }

  /**
   * Makes the local file system the default one again, as HBase does, unless another running
   * cluster shares the configuration.
   */
  public synchronized void shutdownMiniDFSCluster() throws IOException {
    if (disk != null) {
      disk.close();
      disk = null;
      dirOnTestFs = null;
      if (!PrivateDisk.isOpen(defaultFs())) {
        boolean isShared = PrivateDisk.isOpen(earlierDefaultFs);
        FileSystem.setDefaultUri(conf, isShared ? earlierDefaultFs : "file:///");
      }
    }
  }

  /** Returns the configuration's default file system. */
  public FileSystem getTestFileSystem() throws IOException {
    return FileSystem.get(conf);
  }

  public synchronized Path getDataTestDirOnTestFS() throws IOException {
    if (dirOnTestFs == null) {
      dirOnTestFs = newDirOnTestFs();
    }
    return dirOnTestFs;
  }

  public Path getDataTestDirOnTestFS(String name) throws IOException {
    return new Path(getDataTestDirOnTestFS(), name);
  }

  public synchronized boolean cleanupDataTestDirOnTestFS() throws IOException {
    boolean isDeleted = getTestFileSystem().delete(getDataTestDirOnTestFS(), true);
    if (isDeleted) {
      dirOnTestFs = null;
    }
    return isDeleted;
  }

  public boolean cleanupDataTestDirOnTestFS(String name) throws IOException {
    return getTestFileSystem().delete(getDataTestDirOnTestFS(name), true);
  }

  /**
   * Returns the folder that a start makes hbase.rootdir. The server writes only snapshots there.
   */
  public Path getDefaultRootDirPath() throws IOException {
    return getDefaultRootDirPath(false);
  }

  public Path getDefaultRootDirPath(boolean isNew) throws IOException {
    return isNew ? newDirOnTestFs() : getDataTestDirOnTestFS();
  }

  public Path createRootDir() throws IOException {
    return createRootDir(false);
  }

  public Path createRootDir(boolean isNew) throws IOException {
    Path root = qualify(getDefaultRootDirPath(isNew));
    File local = PrivateDisk.localFile(root.toUri(), conf);
    // Loading Hadoop's file systems would slow down the start of tests that use none.
    if (local == null) {
      getTestFileSystem().mkdirs(root);
    } else {
      Files.createDirectories(local.toPath());
    }
    TestFolders.setRootDir(conf, root);
    return root;
  }

  public Path createWALRootDir() throws IOException {
    Path root = qualify(newDirOnTestFs());
    getTestFileSystem().mkdirs(root);
    conf.set("hbase.wal.dir", root.toString());
    return root;
  }

  /** HBase's method, if it is ahead on the class path, needs a library that shaded clients lack. */
  @Override
  public synchronized boolean cleanupTestDir() {
    if (disk == null) {
      dirOnTestFs = null;
    }
    return TestFolders.delete(localDir());
  }

  /** As in HBase, a local one is not qualified, so a test may take it before the start. */
  private Path newDirOnTestFs() {
    String name = UUID.randomUUID().toString();
    if ("file".equals(FileSystem.getDefaultUri(conf).getScheme())) {
      return getDataTestDir(name);
    }
    return qualify(new Path("/user/" + System.getProperty("user.name") + "/test-data", name));
  }

  private Path qualify(Path absolute) {
    return absolute.makeQualified(FileSystem.getDefaultUri(conf), new Path("/"));
  }

  private String defaultFs() {
    return conf.get(FileSystem.FS_DEFAULT_NAME_KEY);
  }

  private File localDir() {
    return new File(super.getDataTestDir().toString());
  }
}
