package io.cellardb.testing.internal;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.TreeSet;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.DelegateToFileSystem;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileChecksum;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.InvalidPathException;
import org.apache.hadoop.fs.MD5MD5CRC32GzipFileChecksum;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.io.MD5Hash;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.Progressable;

/**
 * The file system of a {@link PrivateDisk}: Hadoop's local one below a root folder, with the rules
 * of HDFS for renames, listings and the working directory.
 *
 * <p>It wraps the local file system and does not extend it or FilterFileSystem. A method that a
 * later Hadoop adds to those would get paths that were never mapped, and so reach the real disk.
 */
public final class PrivateFileSystem extends FileSystem {
  private LocalFiles local;
  private URI uri;
  private String user;
  private volatile Path workingDirectory;

  /** The same files for Hadoop's other API, FileContext. */
  public static final class ForFileContext extends DelegateToFileSystem {
    public ForFileContext(URI uri, Configuration conf) throws IOException, URISyntaxException {
      super(uri, new PrivateFileSystem(), conf, PrivateDisk.SCHEME, false);
    }

    @Override
    public URI getUri() {
      return fsImpl.getUri();
    }

    @Override
    public int getUriDefaultPort() {
      return -1;
    }
  }

  @Override
  public void initialize(URI name, Configuration conf) throws IOException {
    super.initialize(name, conf);
    setConf(conf);
    uri = URI.create(getScheme() + "://" + name.getAuthority());
    user = UserGroupInformation.getCurrentUser().getShortUserName();
    workingDirectory = getHomeDirectory();
    local = new LocalFiles();
    local.initialize(local.getUri(), conf);
  }

  @Override
  public String getScheme() {
    return PrivateDisk.SCHEME;
  }

  @Override
  public URI getUri() {
    return uri;
  }

  /** Returns null, for no tokens. Hadoop would otherwise look the disk's name up as a host. */
  @Override
  public String getCanonicalServiceName() {
    return null;
  }

  @Override
  public Path getHomeDirectory() {
    return new Path(getScheme(), uri.getAuthority(), "/user/" + user);
  }

  @Override
  public Path getWorkingDirectory() {
    return workingDirectory;
  }

  @Override
  public void setWorkingDirectory(Path folder) {
    workingDirectory = makeQualified(folder);
  }

  @Override
  public FSDataInputStream open(Path file, int bufferSize) throws IOException {
    return local.open(toLocal(file), bufferSize);
  }

  @Override
  public FSDataOutputStream create(
      Path file,
      FsPermission permission,
      boolean overwrite,
      int bufferSize,
      short replication,
      long blockSize,
      Progressable progress)
      throws IOException {
    if (isDirectory(file)) {
      throw new FileAlreadyExistsException(file + " already exists as a directory");
    }
    return local.create(
        toLocal(file), permission, overwrite, bufferSize, replication, blockSize, progress);
  }

  @Override
  public FSDataOutputStream createNonRecursive(
      Path file,
      FsPermission permission,
      EnumSet<CreateFlag> flags,
      int bufferSize,
      short replication,
      long blockSize,
      Progressable progress)
      throws IOException {
    if (!exists(makeQualified(file).getParent())) {
      throw new FileNotFoundException("cannot create " + file + ": its parent does not exist");
    }
    boolean overwrite = flags.contains(CreateFlag.OVERWRITE);
    return create(file, permission, overwrite, bufferSize, replication, blockSize, progress);
  }

  @Override
  public FSDataOutputStream append(Path file, int bufferSize, Progressable progress)
      throws IOException {
    return local.append(toLocal(file), bufferSize, progress);
  }

  /** Does not delegate, because Hadoop has the method only from 2.7 on. */
  @Override
  public boolean truncate(Path file, long length) throws IOException {
    long size = getFileStatus(file).getLen();
    if (length < 0 || length > size) {
      throw new IllegalArgumentException(
          "cannot truncate " + file + " of " + size + " bytes to " + length);
    }
    try (RandomAccessFile content = new RandomAccessFile(toFile(file), "rw")) {
      content.setLength(length);
    }
    return true;
  }

  /** Moves into a target that is a directory. Returns false rather than replace anything. */
  @Override
  public synchronized boolean rename(Path source, Path target) throws IOException {
    File from = toFile(source);
    File to = isDirectory(target) ? new File(toFile(target), from.getName()) : toFile(target);
    return from.exists() && (from.equals(to) || (!to.exists() && from.renameTo(to)));
  }

  @Override
  public boolean delete(Path path, boolean recursive) throws IOException {
    if (!recursive && isDirectory(path) && listStatus(path).length > 0) {
      throw new PathIsNotEmptyDirectoryException(path.toString());
    }
    return !makeQualified(path).isRoot() && local.delete(toLocal(path), recursive);
  }

  @Override
  public boolean mkdirs(Path folder, FsPermission permission) throws IOException {
    return local.mkdirs(toLocal(folder), permission);
  }

  /** Returns the entries in order of their names. */
  @Override
  public FileStatus[] listStatus(Path path) throws IOException {
    FileStatus own = getFileStatus(path);
    if (own.isFile()) {
      return new FileStatus[] {own};
    }
    List<FileStatus> entries = new ArrayList<>();
    for (String name : new TreeSet<>(Arrays.asList(FileUtil.list(toFile(path))))) {
      try {
        entries.add(getFileStatus(new Path(own.getPath(), new Path(null, null, name))));
      } catch (FileNotFoundException e) {
        continue; // It was deleted during the listing.
      }
    }
    return entries.toArray(new FileStatus[0]);
  }

  @Override
  public FileStatus getFileStatus(Path path) throws IOException {
    Path qualified = makeQualified(path);
    try {
      FileStatus status = local.getFileStatus(toLocal(path));
      return new FileStatus(
          status.isFile() ? status.getLen() : 0,
          status.isDirectory(),
          status.getReplication(),
          status.getBlockSize(),
          status.getModificationTime(),
          status.getAccessTime(),
          local.readPermission(status),
          user,
          "supergroup",
          qualified);
    } catch (FileNotFoundException | NoSuchFileException e) {
      throw new FileNotFoundException("File does not exist: " + qualified);
    }
  }

  /** ExportSnapshot and DistCp refuse to copy between file systems that have no checksums. */
  @Override
  public FileChecksum getFileChecksum(Path file, long length) throws IOException {
    try (InputStream content = open(file)) {
      MessageDigest digest = MD5Hash.getDigester();
      byte[] chunk = new byte[8192];
      for (long left = length; left > 0; ) {
        int count = content.read(chunk, 0, (int) Math.min(left, chunk.length));
        if (count < 0) {
          break;
        }
        digest.update(chunk, 0, count);
        left -= count;
      }
      return new MD5MD5CRC32GzipFileChecksum(0, 0, new MD5Hash(digest.digest()));
    }
  }

  @Override
  public void setPermission(Path path, FsPermission permission) throws IOException {
    local.setPermission(toLocal(getFileStatus(path).getPath()), permission);
  }

  @Override
  public void setTimes(Path path, long modifiedMs, long accessedMs) throws IOException {
    local.setTimes(toLocal(path), modifiedMs, accessedMs);
  }

  private Path toLocal(Path path) throws IOException {
    return new Path("file", null, toFile(path).toURI().getPath());
  }

  /** Throws IllegalArgumentException for a path of another file system, or above the root. */
  private File toFile(Path path) throws IOException {
    String inner = makeQualified(path).toUri().getPath();
    if (Arrays.asList(inner.split("[/\\\\]")).contains("..")) {
      throw new InvalidPathException(path.toString(), "it leads above the root");
    }
    return new File(PrivateDisk.openRoot(uri, getConf()), inner);
  }
}
