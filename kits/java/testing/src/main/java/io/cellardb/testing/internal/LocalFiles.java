package io.cellardb.testing.internal;

import java.io.File;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.fs.permission.FsAction;
import org.apache.hadoop.fs.permission.FsPermission;

/**
 * Hadoop's local file system, with permissions through Java's own calls. Hadoop would start chmod
 * or ls for each file, and needs winutils.exe for that on Windows.
 */
final class LocalFiles extends RawLocalFileSystem {
  private static final boolean IS_POSIX =
      FileSystems.getDefault().supportedFileAttributeViews().contains("posix");

  /** Leaves the owner's access, because a test is the superuser of its HDFS. */
  @Override
  public void setPermission(Path path, FsPermission permission) throws IOException {
    if (!IS_POSIX) {
      return;
    }
    File file = pathToFile(path);
    FsAction owner =
        permission.getUserAction().or(file.isDirectory() ? FsAction.ALL : FsAction.READ_WRITE);
    String symbols =
        owner.SYMBOL + permission.getGroupAction().SYMBOL + permission.getOtherAction().SYMBOL;
    Files.setPosixFilePermissions(file.toPath(), PosixFilePermissions.fromString(symbols));
  }

  /** Returns null, which FileStatus takes for the default, on a system without permissions. */
  FsPermission readPermission(FileStatus status) throws IOException {
    if (!IS_POSIX) {
      return null;
    }
    File file = pathToFile(status.getPath());
    return FsPermission.valueOf(
        "-" + PosixFilePermissions.toString(Files.getPosixFilePermissions(file.toPath())));
  }
}
