import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Lists the classes, methods and fields of Hadoop and HBase that compiled classes use and a class
 * path lacks, and fails if there are any. It loads nothing, so the jars need no dependencies.
 *
 * <p>Arguments: the folder of classes, the whole class path, and a pattern of findings to allow.
 * With a jar in place of the folder, it checks only what the jar needs of the kit's classes.
 */
public final class Links {
  private static final Pattern CHECKED = Pattern.compile("org/apache/[\\w/$]+");

  private final Map<String, ClassFile> byName = new HashMap<>();
  private final ClassLoader finder;

  /** A member is its name and descriptor. A use is {@code class} or {@code class.member}. */
  private record ClassFile(List<String> parents, Set<String> members, Set<String> uses) {}

  private Links(ClassLoader finder) {
    this.finder = finder;
  }

  public static void main(String[] arguments) throws IOException {
    List<URL> urls = new ArrayList<>();
    for (String entry : arguments[1].split(":")) {
      urls.add(Path.of(entry).toRealPath().toUri().toURL());
    }
    Links links = new Links(new URLClassLoader(urls.toArray(new URL[0]), null));
    Path user = Path.of(arguments[0]).toRealPath();
    boolean isJar = !Files.isDirectory(user);
    Path root = isJar ? FileSystems.newFileSystem(user).getPath("/") : user;
    Set<String> missing = new TreeSet<>();
    int count = 0;
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(one -> one.toString().endsWith(".class")).toList()) {
        String name = root.relativize(file).toString().replace(".class", "");
        // A class that the kit replaces is never loaded, and nor are its inner classes.
        if (isJar && links.isOfKit(name.replaceAll("\\$.*", ""))) {
          continue;
        }
        for (String use : read(Files.newInputStream(file)).uses()) {
          count++;
          if ((!isJar || links.concernsKit(use)) && !links.has(use)) {
            missing.add(name.replaceAll(".*/", "") + " needs " + use);
          }
        }
      }
    }
    missing.removeIf(Pattern.compile(arguments[2]).asPredicate());
    missing.forEach(System.out::println);
    System.exit(count > 0 && missing.isEmpty() ? 0 : 1);
  }

  /** Returns whether the class would be loaded from a folder. All other entries are jars. */
  private boolean isOfKit(String name) {
    URL found = finder.getResource(name + ".class");
    return found != null && found.getProtocol().equals("file");
  }

  /** Returns whether the used class is one of the kit's, or inherits from one. */
  private boolean concernsKit(String use) {
    String name = use.split("\\.", 2)[0];
    ClassFile type = byName.computeIfAbsent(name, this::find);
    return isOfKit(name) || type != null && type.parents().stream().anyMatch(this::concernsKit);
  }

  private boolean has(String use) {
    String[] parts = use.split("\\.", 2);
    ClassFile type = byName.computeIfAbsent(parts[0], this::find);
    if (type == null || parts.length == 1 || type.members().contains(parts[1])) {
      return type != null;
    }
    return !parts[1].startsWith("<init>")
        && type.parents().stream().anyMatch(parent -> has(parent + "." + parts[1]));
  }

  private ClassFile find(String name) {
    InputStream bytes = finder.getResourceAsStream(name + ".class");
    try {
      return bytes == null ? null : read(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(name, e);
    }
  }

  /** Reads a class file (The Java Virtual Machine Specification, chapter 4). */
  private static ClassFile read(InputStream bytes) throws IOException {
    try (DataInputStream in = new DataInputStream(new BufferedInputStream(bytes))) {
      in.skipNBytes(8);
      Pool pool = new Pool(in);
      ClassFile type = new ClassFile(new ArrayList<>(), new HashSet<>(), pool.uses());
      in.skipNBytes(4);
      int superclass = in.readUnsignedShort();
      if (superclass != 0) {
        type.parents().add(pool.text(superclass));
      }
      for (int left = in.readUnsignedShort(); left > 0; left--) {
        type.parents().add(pool.text(in.readUnsignedShort()));
      }
      // Fields, then methods.
      for (int table = 0; table < 2; table++) {
        for (int left = in.readUnsignedShort(); left > 0; left--) {
          in.skipNBytes(2);
          String name = pool.text(in.readUnsignedShort());
          String descriptor = pool.text(in.readUnsignedShort());
          type.members().add(name + descriptor);
          CHECKED.matcher(descriptor).results().forEach(found -> type.uses().add(found.group()));
          for (int attributes = in.readUnsignedShort(); attributes > 0; attributes--) {
            in.skipNBytes(2);
            in.skipNBytes(in.readInt());
          }
        }
      }
      return type;
    }
  }

  /** A constant pool. */
  private static final class Pool {
    private static final int UTF8 = 1;
    private static final int CLASS = 7;
    private static final int FIELD = 9;
    private static final int INTERFACE_METHOD = 11;
    private static final int NAME_AND_TYPE = 12;

    /** The bytes after each tag. A long or a double takes two entries. */
    private static final int[] SIZES = {0, 0, 0, 4, 4, 8, 8, 2, 2, 4, 4, 4, 4, 0, 0, 3, 2, 4, 4};

    private final int[] tags;
    private final int[] values;
    private final String[] strings;

    Pool(DataInputStream in) throws IOException {
      tags = new int[in.readUnsignedShort()];
      values = new int[tags.length];
      strings = new String[tags.length];
      for (int i = 1; i < tags.length; i += SIZES[tags[i]] == 8 ? 2 : 1) {
        tags[i] = in.readUnsignedByte();
        strings[i] = tags[i] == UTF8 ? in.readUTF() : null;
        for (byte next : in.readNBytes(SIZES[tags[i]])) {
          values[i] = values[i] << 8 | next & 0xff;
        }
      }
    }

    String text(int index) {
      int value = values[index];
      return switch (tags[index]) {
        case UTF8 -> strings[index];
        case CLASS -> text(value);
        case NAME_AND_TYPE -> text(value >>> 16) + text(value & 0xffff);
        default -> text(value >>> 16) + "." + text(value & 0xffff);
      };
    }

    Set<String> uses() {
      Set<String> uses = new HashSet<>();
      for (int i = 1; i < tags.length; i++) {
        if (tags[i] == CLASS || (tags[i] >= FIELD && tags[i] <= INTERFACE_METHOD)) {
          uses.add(text(i));
        }
      }
      // The kit's own classes inherit members from Hadoop's.
      uses.removeIf(use -> !use.startsWith("org/apache/") && !use.startsWith("io/cellardb/"));
      return uses;
    }
  }
}
