package io.cellardb.testing.internal;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.util.UUID;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/** Stands in for a throw-away HDFS: a local folder with a {@code cellarfs:} URI of its own. */
public final class PrivateDisk implements AutoCloseable {
  static final String SCHEME = "cellarfs";

  private final URI uri = URI.create(SCHEME + "://disk-" + UUID.randomUUID());
  private final File root;

  /** Creates an empty disk below this folder, which is made when the disk is first used. */
  public PrivateDisk(File parent) {
    root = new File(parent, uri.getAuthority()).getAbsoluteFile();
    // As with HDFS, a qualified path must work with any Configuration, and in any class loader.
    System.setProperty(rootKey(uri), root.getPath());
  }

  /** Makes this disk the configuration's default file system. */
  public void makeDefault(Configuration conf) {
    conf.set("fs." + SCHEME + ".impl", PrivateFileSystem.class.getName());
    conf.set(
        "fs.AbstractFileSystem." + SCHEME + ".impl",
        PrivateFileSystem.ForFileContext.class.getName());
    conf.set(rootKey(uri), root.getPath());
    FileSystem.setDefaultUri(conf, uri);
  }

  /** Returns the qualified form of an absolute path on this disk. */
  public Path path(String absolute) {
    return new Path(SCHEME, uri.getAuthority(), absolute);
  }

  /** Ends the use of the disk. The owner of the parent folder deletes the files. */
  @Override
  public void close() {
    System.clearProperty(rootKey(uri));
  }

  /** Returns whether this value of fs.defaultFS, which may be null, is a disk that is in use. */
  public static boolean isOpen(String defaultFs) {
    return defaultFs != null
        && defaultFs.startsWith(SCHEME + "://")
        && System.getProperty(rootKey(URI.create(defaultFs))) != null;
  }

  /** Returns the local file behind a URI; null unless that is on a private disk or the real one. */
  public static File localFile(URI uri, Configuration conf) {
    if ("file".equals(uri.getScheme())) {
      return new File(uri.getPath());
    }
    String root = SCHEME.equals(uri.getScheme()) ? conf.get(rootKey(uri)) : null;
    return root == null ? null : new File(root, uri.getPath());
  }

  /** Returns the existing folder of the disk with this URI. Throws if the disk is gone. */
  static File openRoot(URI uri, Configuration conf) throws IOException {
    String own = System.getProperty(rootKey(uri));
    if (own != null) {
      File root = new File(own);
      return root.isDirectory() ? root : Files.createDirectories(root.toPath()).toFile();
    }
    // A child process knows the disk only from the configuration that it was given.
    String inherited = conf.get(rootKey(uri));
    if (inherited == null || !new File(inherited).isDirectory()) {
      throw new IOException("cannot use " + uri + ": its cluster has been shut down");
    }
    return new File(inherited);
  }

  private static String rootKey(URI uri) {
    return "fs." + SCHEME + ".root." + uri.getAuthority();
  }
}
