package io.cellardb.tests.contract;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileContext;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The cluster's default file system. Every real path here lies in a temporary folder. */
class FileSystemTest {
  static final String[] FOLDER_KEYS = {
    "hbase.rootdir",
    "hbase.local.dir",
    "hadoop.tmp.dir",
    "hadoop.log.dir",
    "mapreduce.cluster.local.dir",
    "mapreduce.cluster.temp.dir",
    "mapreduce.job.working.dir",
    "mapreduce.jobtracker.staging.root.dir",
    "mapreduce.output.fileoutputformat.outputdir",
    "yarn.app.mapreduce.am.staging-dir"
  };

  @TempDir static File real;
  static HBaseTestingUtility util;
  static FileSystem fs;
  static Path early;

  @BeforeAll
  static void start() throws Exception {
    Configuration site = HBaseConfiguration.create();
    site.set("fs.defaultFS", "production:///");
    for (String key : FOLDER_KEYS) {
      site.set(key, new File(real, "production").toURI().toString());
    }
    util = new HBaseTestingUtility(site);
    early = util.getDataTestDirOnTestFS("early");
    util.startMiniCluster();
    assertNotEquals("file", util.getTestFileSystem().getUri().getScheme());
    fs = util.getTestFileSystem();
  }

  @AfterAll
  static void stop() throws Exception {
    File folder = new File(util.getDataTestDir().toString());
    util.shutdownMiniCluster();
    assertThrows(IOException.class, () -> fs.mkdirs(new Path("/late")));
    assertFalse(folder.exists());
    assertEquals("file", util.getTestFileSystem().getUri().getScheme());
  }

  static Path write(String path, String text) throws IOException {
    try (FSDataOutputStream out = fs.create(new Path(path))) {
      out.writeUTF(text);
    }
    return fs.makeQualified(new Path(path));
  }

  static String read(Path path) throws IOException {
    // An application's own configuration knows nothing of the cluster.
    try (FileSystem own = FileSystem.newInstance(path.toUri(), new Configuration());
        FSDataInputStream in = own.open(path)) {
      return in.readUTF();
    }
  }

  @Test
  void aSiteFilesFoldersAreReplaced() throws Exception {
    for (String key : FOLDER_KEYS) {
      assertFalse(util.getConfiguration().get(key).contains("production"), key);
    }
    Path root = new Path(util.getConfiguration().get("hbase.rootdir"));
    assertEquals(util.getDefaultRootDirPath(), root);
    assertTrue(fs.isDirectory(root));
  }

  @Test
  void onlyAnExplicitFilePathIsTheRealDisk() throws Exception {
    Configuration conf = util.getConfiguration();
    File kept = Files.createFile(new File(real, "kept").toPath()).toFile();
    Path bare = new Path(kept.getPath());
    assertFalse(fs.delete(bare, true));
    assertFalse(bare.getFileSystem(HBaseConfiguration.create(conf)).exists(bare));
    assertFalse(FileContext.getFileContext(conf).delete(bare, true));
    write(kept.getPath(), "private");
    assertEquals(
        9, FileContext.getFileContext(conf).getFileStatus(fs.makeQualified(bare)).getLen());
    Path explicit = new Path(kept.toURI());
    assertThrows(IllegalArgumentException.class, () -> fs.delete(explicit, true));
    assertThrows(IllegalArgumentException.class, () -> fs.exists(new Path("/../beside")));
    assertEquals(0, explicit.getFileSystem(conf).getFileStatus(explicit).getLen());
  }

  @Test
  void aFolderNamedBeforeTheStartIsOnTheCluster() throws Exception {
    assertTrue(fs.mkdirs(early));
    assertFalse(new File(early.toString()).exists());
  }

  @Test
  void copiesToAndFromTheRealDisk() throws Exception {
    File copy = new File(real, "copy");
    fs.copyToLocalFile(write("/copies/a b%20#c", "text"), new Path(copy.getPath()));
    assertEquals(6, copy.length());
    fs.moveFromLocalFile(new Path(copy.getPath()), new Path("back"));
    assertFalse(copy.exists());
    assertEquals("text", read(new Path(fs.getHomeDirectory(), "back")));
    assertEquals(
        "/user/" + System.getProperty("user.name"), fs.getHomeDirectory().toUri().getPath());
  }

  @Test
  void aRenameReplacesNothing() throws Exception {
    Path one = write("/renames/one", "1");
    Path two = write("/renames/two", "2");
    assertFalse(fs.rename(one, two));
    assertFalse(fs.rename(one, new Path("/renames/absent/one")));
    assertFalse(fs.rename(new Path("/renames/absent"), new Path("/renames/three")));
    Path folder = new Path(one.getParent(), "folder");
    fs.mkdirs(folder);
    assertFalse(fs.rename(one.getParent(), folder));
    assertTrue(fs.rename(one, folder));
    assertEquals("12", read(new Path(folder, "one")) + read(two));
  }

  @Test
  void listsInOrderAndKeepsPermissions() throws Exception {
    List<Path> files = new ArrayList<>();
    for (String name : "e d c b a".split(" ")) {
      files.add(0, write("/list/" + name, name));
    }
    assertEquals(files, Arrays.asList(FileUtil.stat2Paths(fs.listStatus(new Path("/list")))));
    assertEquals(files, Arrays.asList(FileUtil.stat2Paths(fs.globStatus(new Path("/li*/?")))));
    assertEquals(
        "rw-r--r--", fs.listFiles(new Path("/list"), true).next().getPermission().toString());
    fs.setPermission(files.get(0), new FsPermission("660"));
    assertEquals("rw-rw----", fs.getFileStatus(files.get(0)).getPermission().toString());
  }

  @Test
  void refusesWhatHdfsRefuses() throws Exception {
    Path file = write("/refusals/file", "text");
    assertThrows(FileAlreadyExistsException.class, () -> fs.create(file, false));
    assertThrows(FileAlreadyExistsException.class, () -> fs.create(file.getParent()));
    assertThrows(IOException.class, () -> fs.delete(file.getParent(), false));
    assertThrows(FileNotFoundException.class, () -> fs.listStatus(new Path("/absent")));
    assertEquals("text", read(file));
  }
}
