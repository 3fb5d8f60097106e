package io.cellardb.testing.internal;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hbase.HConstants;

/**
 * Points the settings that name folders away from the machine's own, and from those of a real
 * cluster in a site file (HBase: HBaseTestingUtility#setupDataTestDir,
 * #createDirsAndSetProperties). HBase also sets them as system properties, which then outlive their
 * folder; the kit does not.
 */
public final class TestFolders {
  private static final String[] BASIC = {
    "hadoop.log.dir", "hadoop.tmp.dir", "hbase.local.dir", "mapreduce.cluster.local.dir"
  };
  private static final String[] OF_A_CLUSTER = {
    "dfs.datanode.shared.file.descriptor.paths",
    "dfs.journalnode.edits.dir",
    "dfs.provided.aliasmap.inmemory.leveldb.dir",
    "fs.s3a.committer.staging.tmp.path",
    "hbase.tmp.dir",
    "java.io.tmpdir",
    "mapreduce.cluster.temp.dir",
    "nfs.dump.dir",
    "test.build.data",
    "test.cache.data",
    "yarn.node-attribute.fs-store.root-dir",
    "yarn.node-labels.fs-store.root-dir",
    "yarn.nodemanager.log-dirs",
    "yarn.nodemanager.remote-app-log-dir",
    "yarn.timeline-service.entity-group-fs-store.active-dir",
    "yarn.timeline-service.entity-group-fs-store.done-dir"
  };

  /** Jobs make these themselves, and refuse an output folder that exists. */
  private static final String[] OF_JOBS = {
    "mapreduce.job.working.dir",
    "mapreduce.jobtracker.staging.root.dir",
    "mapreduce.jobtracker.system.dir",
    "mapreduce.output.fileoutputformat.outputdir",
    "yarn.app.mapreduce.am.staging-dir"
  };

  private TestFolders() {}

  /** Redirects what HBase's utility redirects before any start. Creates no folder. */
  public static void redirectBasics(Configuration conf, File folder) {
    FileSystem.setDefaultUri(conf, "file:///");
    conf.set(HConstants.HBASE_DIR, "file://" + folder.toURI().getPath());
    redirect(conf, folder, BASIC);
  }

  /** Redirects the rest, and returns the new disk that is now the default file system. */
  public static PrivateDisk startDisk(Configuration conf, File folder) throws IOException {
    for (String[] keys : new String[][] {BASIC, OF_A_CLUSTER}) {
      redirect(conf, folder, keys);
      for (String key : keys) {
        Files.createDirectories(new File(folder, key).toPath());
      }
    }
    redirect(conf, folder, OF_JOBS);
    PrivateDisk disk = new PrivateDisk(folder);
    disk.makeDefault(conf);
    setRootDir(conf, disk.path("/hbase"));
    return disk;
  }

  /** Sets hbase.rootdir, and moves HBase's other shared folders below it. */
  public static void setRootDir(Configuration conf, Path root) {
    conf.set(HConstants.HBASE_DIR, root.toString());
    conf.set("hbase.fs.tmp.dir", new Path(root, "hbase-staging").toString());
    for (String key : new String[] {"hbase.wal.dir", "hbase.snapshot.working.dir"}) {
      if (conf.get(key) != null) {
        conf.set(key, new Path(root, key).toString());
      }
    }
  }

  /** Deletes the folder, unless hbase.testing.preserve.testdir is set. Returns false on failure. */
  public static boolean delete(File folder) {
    return arePreserved() || !folder.exists() || FileUtil.fullyDelete(folder);
  }

  public static boolean arePreserved() {
    return Boolean.getBoolean("hbase.testing.preserve.testdir");
  }

  private static void redirect(Configuration conf, File folder, String[] keys) {
    for (String key : keys) {
      conf.set(key, new File(folder, key).getPath());
    }
  }
}
