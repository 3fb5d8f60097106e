package io.cellardb.testing;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** Says where the server comes from: CELLAR_BIN, else the jar's executable, else its script. */
final class ServerCommands {
  /** One way to run the program {@code cellar}. */
  interface Source {
    /** Returns the command's first words, after unpacking the file that they name. */
    List<String> prepare() throws IOException;
  }

  private ServerCommands() {}

  /**
   * Returns the sources in the order to try them. The script follows the executable, which may not
   * run with this machine's C library. A program that the user names has no fallback.
   */
  static List<Source> sources() throws IOException {
    String named = System.getenv("CELLAR_BIN");
    if (named != null && !named.isEmpty()) {
      return Collections.singletonList(() -> commandFor(named));
    }
    List<Source> sources = new ArrayList<>();
    String executable = executableName();
    if (CarriedFiles.has(executable)) {
      sources.add(() -> commandFor(CarriedFiles.unpack(executable).toString()));
    }
    sources.add(() -> commandFor(CarriedFiles.unpack("main.cjs").toString()));
    return sources;
  }

  private static List<String> commandFor(String file) {
    return file.matches(".*\\.[cm]?js")
        ? Arrays.asList("node", file)
        : Collections.singletonList(file);
  }

  /** Returns the executable's path in the jar, with Node's names for the system and processor. */
  private static String executableName() {
    String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
    String processor =
        System.getProperty("os.arch").replaceAll("amd64|x86_64", "x64").replace("aarch64", "arm64");
    if (system.startsWith("windows")) {
      return "win32-" + processor + "/cellar.exe";
    }
    return (system.startsWith("mac") ? "darwin" : system) + "-" + processor + "/cellar";
  }
}
