package io.cellardb.testing;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.zip.CRC32;

/** Unpacks the executable or the script from this jar, once for each user and build. */
final class CarriedFiles {
  /** A literal is one object in all class loaders, and a JVM may hold a file's lock only once. */
  private static final String JVM_LOCK = "io.cellardb.testing.CarriedFiles";

  private static final Map<String, Path> UNPACKED = new HashMap<>();

  private CarriedFiles() {}

  /** Returns whether the jar has this file. */
  static boolean has(String name) throws IOException {
    return readCrcs().containsKey(name);
  }

  /** Returns the path of an intact copy of the file. Throws if no folder can be written. */
  static Path unpack(String name) throws IOException {
    synchronized (JVM_LOCK) {
      Path file = UNPACKED.get(name);
      if (file == null || !Files.exists(file)) {
        file = unpackAnywhere(name);
        UNPACKED.put(name, file);
      }
      return file;
    }
  }

  private static Path unpackAnywhere(String name) throws IOException {
    String crc = readCrcs().getProperty(name);
    String fileName = name.substring(name.indexOf('/') + 1);
    StringBuilder failures = new StringBuilder();
    for (Path candidate : PrivateFolder.candidates()) {
      try {
        Path folder = PrivateFolder.open(PrivateFolder.open(candidate).resolve("java-" + crc));
        return unpackCached(name, crc, folder.resolve(fileName));
      } catch (IOException e) {
        failures.append(e).append("; ");
      }
    }
    try {
      Path folder = Files.createTempDirectory("cellar-once-");
      Path file = folder.resolve(fileName);
      folder.toFile().deleteOnExit();
      file.toFile().deleteOnExit();
      copy(name, file);
      return file;
    } catch (IOException e) {
      String remedy = "set XDG_CACHE_HOME to a folder that only you can write";
      throw new IOException("cannot unpack " + name + " (" + failures + e + "); " + remedy, e);
    }
  }

  /** The lock lets parallel JVMs share one draft, so a killed one leaves no 100 MB behind. */
  private static Path unpackCached(String name, String crc, Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file.resolveSibling("lock"), CREATE, WRITE);
        FileLock lock = channel.lock()) {
      if (!Files.isExecutable(file) || !computeCrc(file).equals(crc)) {
        Path draft = file.resolveSibling("draft");
        copy(name, draft);
        Files.move(draft, file, ATOMIC_MOVE);
      }
      return file;
    }
  }

  private static void copy(String name, Path target) throws IOException {
    try (InputStream in = open(name)) {
      Files.copy(in, target, REPLACE_EXISTING);
    }
    if (!target.toFile().setExecutable(true)) {
      throw new IOException("cannot make " + target + " executable");
    }
  }

  private static String computeCrc(Path file) throws IOException {
    CRC32 crc = new CRC32();
    byte[] buf = new byte[1 << 16];
    try (InputStream in = Files.newInputStream(file)) {
      for (int length = in.read(buf); length >= 0; length = in.read(buf)) {
        crc.update(buf, 0, length);
      }
    }
    return Long.toHexString(crc.getValue());
  }

  private static Properties readCrcs() throws IOException {
    Properties crcs = new Properties();
    try (InputStream in = open("files.properties")) {
      crcs.load(in);
    }
    return crcs;
  }

  private static InputStream open(String name) throws IOException {
    InputStream in = CarriedFiles.class.getResourceAsStream("server/" + name);
    if (in == null) {
      throw new FileNotFoundException("the jar lacks server/" + name + "; set CELLAR_BIN");
    }
    return in;
  }
}
