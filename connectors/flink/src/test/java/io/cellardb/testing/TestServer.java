package io.cellardb.testing;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.reflect.TypeToken;
import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Server;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** A real server process over a folder. Its ports change when it is restarted. */
public final class TestServer {
  public static final String CREDENTIALS = "user=flink&password=secret";

  /** Shared by all tests, which use tables and labels of their own. They end with the JVM. */
  public static final TestServer FIRST = new TestServer();

  public static final TestServer SECOND = new TestServer();

  private static final Gson GSON = new Gson();

  private Path folder;
  private Process process;
  private BufferedReader answers;
  private PrintWriter commands;
  private JsonObject addresses;

  public record Cell(String hex, long timestamp) {}

  private TestServer() {}

  /** Returns a server over an existing store. Call {@link #kill} when done. */
  public static TestServer over(Path store) {
    TestServer server = new TestServer();
    server.folder = store;
    return server;
  }

  /** Creates a table with the families d and e on both servers, and returns its name. */
  public static String newTable() {
    String name = "t" + UUID.randomUUID().toString().substring(0, 8);
    FIRST.ask("create " + name);
    SECOND.ask("create " + name);
    return name;
  }

  public static String url(String parameters, String... hosts) {
    return "cellar://" + String.join(",", hosts) + "?" + CREDENTIALS + parameters;
  }

  /** Returns host:port, which serves HTTP and HBase's protocols. */
  public synchronized String host() {
    startIfDown();
    return addresses.get("rpc").getAsString();
  }

  public String url() {
    return url("", host());
  }

  public Server api() throws IOException {
    return Server.all(ConnectionSettings.parse(url())).get(0);
  }

  /** Sends SIGKILL. The next use starts the server again. */
  public synchronized void kill() {
    process.destroyForcibly().onExit().join();
  }

  /** Returns the visible rows by key (as Latin-1), each its cells by column. */
  public Map<String, Map<String, Cell>> scan(String table) {
    return GSON.fromJson(ask("scan " + table), new TypeToken<Map<String, Map<String, Cell>>>() {});
  }

  /** Declares the fields status, owner and total, and the indexes byStatus and byOwner. */
  public void declare(String table) {
    ask("declare " + table);
  }

  /** Returns the records of a declared table, as a scan and as each index yields them. */
  public Map<String, List<String>> records(String table) {
    return GSON.fromJson(ask("records " + table), new TypeToken<Map<String, List<String>>>() {});
  }

  /** Expires all decided labels, as a long rest does. Returns how many have expired so far. */
  public int rest() {
    return Integer.parseInt(ask("rest"));
  }

  public List<String> labels(String state, String prefix) throws IOException {
    List<String> labels = new ArrayList<>();
    api()
        .get("/api/transaction/list", Map.of("state", state, "prefix", prefix, "limit", 10_000))
        .getAsJsonArray("transactions")
        .forEach(one -> labels.add(one.getAsJsonObject().get("label").getAsString()));
    return labels;
  }

  private synchronized String ask(String command) {
    startIfDown();
    commands.println(command);
    return readLine();
  }

  private void startIfDown() {
    if (process != null && process.isAlive()) {
      return;
    }
    try {
      folder = folder != null ? folder : Files.createTempDirectory(Path.of("target"), "server");
      process =
          new ProcessBuilder("node", "src/test/node/server.mjs", folder.toString())
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    answers = process.inputReader(StandardCharsets.UTF_8);
    commands = new PrintWriter(process.outputWriter(), true);
    addresses = GSON.fromJson(readLine(), JsonObject.class);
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
