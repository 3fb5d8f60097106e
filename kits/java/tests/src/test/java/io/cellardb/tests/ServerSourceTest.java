package io.cellardb.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.cellardb.testing.CellarServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.hadoop.hbase.HBaseTestingUtility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Where the server comes from and when it ends, in JVMs with their own environment. */
@Timeout(300)
class ServerSourceTest {
  @TempDir Path home;
  final List<Process> started = new ArrayList<>();

  /** Prints a server's port and waits, or prints why it did not start. */
  static final class Holder {
    public static void main(String[] args) throws Exception {
      try (CellarServer server = CellarServer.start()) {
        System.out.println(server.zooKeeperPort());
        System.in.read();
      }
    }
  }

  @AfterEach
  void stopAll() throws Exception {
    for (Process process : started) {
      process.getOutputStream().close();
      process.waitFor();
    }
  }

  /** Starts a Holder with no PATH to speak of. Arguments are NAME=VALUE or options of java. */
  Process hold(String... settings) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(System.getProperty("java.home") + "/bin/java");
    command.add("-Djava.io.tmpdir=" + Files.createDirectories(home.resolve("tmp")));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    Map<String, String> variables = builder.environment();
    variables.clear();
    variables.put("HOME", home.toString());
    variables.put("TMPDIR", home.resolve("tmp").toString());
    variables.put("PATH", home.resolve("bin").toString());
    for (String setting : settings) {
      if (setting.startsWith("-")) {
        command.add(setting);
      } else {
        variables.put(setting.split("=")[0], setting.split("=")[1]);
      }
    }
    Collections.addAll(
        command, "-cp", System.getProperty("java.class.path"), Holder.class.getName());
    started.add(builder.start());
    return started.get(started.size() - 1);
  }

  static BufferedReader outputOf(Process holder) {
    return new BufferedReader(new InputStreamReader(holder.getInputStream(), UTF_8));
  }

  static int assertServes(Process holder) throws IOException {
    BufferedReader output = outputOf(holder);
    String line = output.readLine();
    assertTrue(line.matches("\\d+"), () -> line + output.lines().collect(Collectors.joining("\n")));
    assertTrue(MiniClusterTest.listens(Integer.parseInt(line)));
    return Integer.parseInt(line);
  }

  static void assertFailsWith(String text, Process holder) {
    String output = outputOf(holder).lines().collect(Collectors.joining("\n"));
    assertTrue(output.contains(text), output);
  }

  List<Path> executablesIn(String folder) throws IOException {
    try (Stream<Path> files = Files.walk(home.resolve(folder))) {
      return files
          .filter(file -> file.endsWith("cellar") && Files.isRegularFile(file))
          .collect(Collectors.toList());
    }
  }

  @Test
  void parallelFirstStartsShareOneCopyAndADamagedOneIsReplaced() throws Exception {
    for (Process holder : Arrays.asList(hold(), hold(), hold())) {
      assertServes(holder);
    }
    List<Path> copies = executablesIn(".cache");
    assertEquals(1, copies.size());
    Files.delete(copies.get(0));
    Files.write(copies.get(0), new byte[100]).toFile().setExecutable(true);
    assertServes(hold());
  }

  @Test
  void theServerEndsWithAKilledJvm() throws Exception {
    // A server's first exit writes to the cache, which would race with the removal of the folder.
    assertServes(hold());
    stopAll();
    Process holder = hold();
    int port = assertServes(holder);
    holder.destroyForcibly().waitFor();
    HBaseTestingUtility.await(20, () -> !accepts(port));
  }

  static boolean accepts(int port) {
    try {
      return MiniClusterTest.listens(port);
    } catch (IOException e) {
      return true; // A reset while it stops.
    }
  }

  @Test
  void aCacheThatOthersCanWriteIsNotUsed() throws Exception {
    Path cache = Files.createDirectories(home.resolve(".cache"));
    Files.setPosixFilePermissions(cache, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertServes(hold());
    assertEquals(0, executablesIn(".cache").size());
    assertEquals(1, executablesIn("tmp").size());
  }

  @Test
  void startsWithoutAHomeAndIgnoresTheDevelopersStore() throws Exception {
    Path store = home.resolve("store");
    assertServes(
        hold(
            "HOME=" + Files.createFile(home.resolve("file")),
            "CELLAR_DATA=" + store,
            "CELLAR_CONFIG=" + store));
    assertFalse(Files.exists(store));
  }

  @Test
  void anotherPlatformRunsTheScriptWithNode() throws Exception {
    assertFailsWith("Cannot run program \"node\"", hold("-Dos.arch=sparc"));
    assertServes(hold("-Dos.arch=sparc", "PATH=" + System.getenv("PATH")));
    assertEquals(0, executablesIn(".cache").size());
  }

  @Test
  void cellarBinComesFirstAndHasNoFallback() throws Exception {
    Path script =
        Files.write(home.resolve("mine"), Arrays.asList("#!/bin/sh", "echo no luck >&2", "exit 3"));
    script.toFile().setExecutable(true);
    assertFailsWith("status 3:\nno luck", hold("CELLAR_BIN=" + script));
    assertFailsWith("absent", hold("CELLAR_BIN=" + home.resolve("absent")));
    assertServes(hold("CELLAR_BIN=" + Paths.get("../../../build/cellar").toAbsolutePath()));
  }
}
