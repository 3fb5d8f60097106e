package io.cellardb.testing;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/**
 * A server process that keeps its port over restarts, and runs a test's JavaScript on its store.
 */
public final class ScriptedStore implements AutoCloseable {
  /** Keeps the feed but no history, and stages transactions of more than a few rows. */
  public static final Map<String, ?> FED =
      Map.of(
          "oracle", Map.of("enable_feature_binlog", true),
          "transactions", Map.of("txn_spill_bytes", 1000),
          "historyRetentionMs", 0);

  private static final Gson GSON = new Gson();

  private final Map<String, ?> storeOptions;
  private final Map<String, Object> serverOptions;
  private Path folder;
  private Process process;
  private BufferedReader answers;
  private PrintWriter commands;

  public ScriptedStore(Map<String, ?> storeOptions, Map<String, ?> serverOptions) {
    this.storeOptions = storeOptions;
    this.serverOptions = new HashMap<>(serverOptions);
    this.serverOptions.put("port", 0);
    start(newFolder());
  }

  public static Path newFolder() {
    try {
      return Files.createTempDirectory(Path.of("target"), "store").toAbsolutePath();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public String url() {
    return TestServer.url("", "127.0.0.1:" + serverOptions.get("port"));
  }

  public Path folder() {
    return folder;
  }

  /** Creates a table with CHANGE_BEFORE, the families d and e and four regions. */
  public String newTable() {
    String name = "t" + UUID.randomUUID().toString().substring(0, 8);
    run(
        "await db.admin.createTable({ name: '%s', families: ['d', 'e'], CHANGE_BEFORE: true,"
            + " SPLITS: ['2', '4', '7'] })",
        name);
    return name;
  }

  /** Runs the formatted text as the body of an async function of {@code db}. */
  public synchronized JsonElement run(String script, Object... arguments) {
    commands.println(GSON.toJson(script.formatted(arguments)));
    return JsonParser.parseString(readLine());
  }

  public int pinCount() throws IOException {
    Server api = Server.all(ConnectionSettings.parse(url())).get(0);
    return api.get("/api/pins", Map.of()).getAsJsonArray("pins").size();
  }

  /** Sends SIGKILL. */
  @Override
  public synchronized void close() {
    process.destroyForcibly().onExit().join();
  }

  public synchronized void restart() {
    close();
    start(folder);
  }

  /** Serves a data folder, on the port of the last one. */
  public synchronized void start(Path data) {
    folder = data;
    String options = GSON.toJson(Map.of("store", storeOptions, "server", serverOptions));
    try {
      process =
          new ProcessBuilder("node", "src/test/node/store.mjs", data.toString(), options)
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    answers = process.inputReader(StandardCharsets.UTF_8);
    commands = new PrintWriter(process.outputWriter(StandardCharsets.UTF_8), true);
    serverOptions.put("port", Integer.valueOf(readLine()));
  }

  private String readLine() {
    try {
      String line = answers.readLine();
      if (line == null) {
        throw new IOException("The server has ended. Was it built, with `npm run build`?");
      }
      return line;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
