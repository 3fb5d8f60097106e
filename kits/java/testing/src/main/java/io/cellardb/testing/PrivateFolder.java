package io.cellardb.testing;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Finds a cache folder whose programs no other user can replace. The executable applies the same
 * rules to its own files (scripts/package/unpack.mjs).
 */
final class PrivateFolder {
  private static final int WRITABLE_BY_OTHERS = 0022;
  private static final int STICKY = 01000;
  private static final boolean IS_UNIX =
      FileSystems.getDefault().supportedFileAttributeViews().contains("unix");

  private PrivateFolder() {}

  /** Returns the folders to try: in the user's cache, then in the temporary folder. */
  static List<Path> candidates() {
    List<Path> folders = new ArrayList<>();
    for (String variable : new String[] {"XDG_CACHE_HOME", "LOCALAPPDATA", "HOME"}) {
      String value = System.getenv(variable);
      if (value == null || value.isEmpty()) {
        continue;
      }
      Path cache = variable.equals("HOME") ? Paths.get(value, ".cache") : Paths.get(value);
      if (cache.isAbsolute()) {
        folders.add(cache.resolve("cellar"));
      }
      break;
    }
    String user = System.getProperty("user.name").replaceAll("\\W", "_");
    folders.add(Paths.get(System.getProperty("java.io.tmpdir"), "cellar-" + user));
    return folders;
  }

  /**
   * Creates the folder if it is absent, and returns its path without links.
   *
   * @throws IOException if it cannot be created, or another user can change it or a folder above it
   */
  static Path open(Path candidate) throws IOException {
    if (!IS_UNIX) {
      return Files.createDirectories(candidate).toRealPath();
    }
    return open(candidate.toAbsolutePath(), false, readUserId());
  }

  /** Checks each level before it makes the next, so sudo leaves nothing in the user's home. */
  private static Path open(Path folder, boolean isAbove, int me) throws IOException {
    if (folder.getParent() == null) {
      return folder;
    }
    Path child = open(folder.getParent(), true, me).resolve(folder.getFileName());
    if (!Files.exists(child)) {
      Files.createDirectories(
          child,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    Map<String, Object> attributes = Files.readAttributes(child, "unix:uid,mode", NOFOLLOW_LINKS);
    int uid = (Integer) attributes.get("uid");
    int mode = (Integer) attributes.get("mode");
    boolean isOwned = uid == me || (isAbove && uid == 0);
    if (isOwned && Files.isSymbolicLink(child)) {
      return open(child.toRealPath(), isAbove, me);
    }
    boolean isClosed = (mode & WRITABLE_BY_OTHERS) == 0 || (isAbove && (mode & STICKY) != 0);
    if (!isOwned || !isClosed) {
      throw new IOException("another user can change " + child);
    }
    return child;
  }

  /** Java has no call for the user id, and in a container the user may have no name. */
  private static int readUserId() throws IOException {
    Path self = Paths.get("/proc/self");
    if (Files.exists(self)) {
      return (Integer) Files.getAttribute(self, "unix:uid");
    }
    Path probe = Files.createTempFile("cellar-owner", null);
    try {
      return (Integer) Files.getAttribute(probe, "unix:uid");
    } finally {
      Files.delete(probe);
    }
  }
}
