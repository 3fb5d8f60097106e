package io.cellardb.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.cellardb.testing.callbacks.Callbacks;
import io.cellardb.testing.internal.TestLog;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Pattern;

/**
 * A process of {@code cellar serve}. It stops when its standard input ends, so it also ends with a
 * JVM that is killed.
 */
final class ServerProcess {
  private static final int START_SECONDS_MAX = 120;
  private static final int STOP_SECONDS_MAX = 10;
  private static final int OUTPUT_LINES_MAX = 200;
  private static final int CLOCK_CHECK_MS = 100;

  /** Starts the line with which Cellar refuses to start. Any other source would refuse too. */
  private static final String OWN_ERROR = "\n{\"error\":";

  /** A log line of level warn or above. Slow requests are left out: a test machine has many. */
  private static final Pattern WARNING =
      Pattern.compile("^\\{\"level\":[456]0,(?!.*\"msg\":\"slow request\")");

  private final Process process;
  private final Thread logReader;
  private final InjectedClockWatch clockWatch = new InjectedClockWatch();
  private final Deque<String> output = new ArrayDeque<>();
  private final CountDownLatch readyOrEnded = new CountDownLatch(1);
  private final BlockingQueue<String> outcomes = new LinkedBlockingQueue<>();

  /** Above one only after a caller was interrupted, or gave up, before its outcome arrived. */
  private int outcomesDue;

  private volatile String readyLine;

  /** Starts the first source that runs here. The exception has the output of every attempt. */
  static ServerProcess start(List<String> arguments) throws IOException {
    StringBuilder failures = new StringBuilder();
    for (ServerCommands.Source source : ServerCommands.sources()) {
      try {
        List<String> command = new ArrayList<>(source.prepare());
        command.addAll(
            Arrays.asList(
                "serve", "--json", "--stop-with-input", "--input-commands", "--port", "0"));
        command.addAll(arguments);
        return new ServerProcess(command);
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException e) {
        if (String.valueOf(e.getMessage()).contains(OWN_ERROR)) {
          throw new IOException("cannot start Cellar: " + e.getMessage());
        }
        failures.append('\n').append(e.getMessage());
      }
    }
    throw new IOException(
        "cannot start Cellar:"
            + failures
            + "\nThe server is the program that CELLAR_BIN names, else this jar's executable,"
            + " else its script under Node 26 or newer.");
  }

  private ServerProcess(List<String> command) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().put("CELLAR_KIT", "java");
    // These describe the developer's own store, which tests must not open or reset.
    builder.environment().remove("CELLAR_DATA");
    builder.environment().remove("CELLAR_CONFIG");
    process = builder.start();
    // The log has a pipe of its own, so that no part of it can land within a call.
    logReader = startThread("cellar-log", this::readLog);
    startThread("cellar-output", this::readOutput);
    awaitReady(String.join(" ", command));
    startThread("cellar-clock-watch", this::watchClock);
  }

  private static Thread startThread(String name, Runnable work) {
    Thread thread = new Thread(work, name);
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  private void watchClock() {
    try {
      do {
        clockWatch.check();
      } while (!process.waitFor(CLOCK_CHECK_MS, MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitReady(String command) throws IOException {
    try {
      boolean isInTime = readyOrEnded.await(START_SECONDS_MAX, SECONDS);
      if (readyLine != null) {
        return;
      }
      stop();
      logReader.join(SECONDS.toMillis(STOP_SECONDS_MAX));
      String outcome =
          isInTime
              ? " ended with status " + process.waitFor()
              : " was not ready after " + START_SECONDS_MAX + " s";
      throw new IOException(command + outcome + ":\n" + output());
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while starting Cellar");
    }
  }

  /** Reads to the end, because a full pipe would block the server. */
  private void readLog() {
    try (BufferedReader lines = linesOf(process.getErrorStream())) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        record(line);
      }
    } catch (IOException e) {
      record("cannot read the rest of the log: " + e);
    }
  }

  private void readOutput() {
    try (BufferedReader lines = linesOf(process.getInputStream());
        Callbacks callbacks = new Callbacks()) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        if (readyLine == null && line.startsWith("{\"ready\":true")) {
          readyLine = line;
          readyOrEnded.countDown();
        } else if (line.startsWith("{\"command\":")) {
          outcomes.add(line);
        } else if (line.startsWith(Callbacks.CALL_PREFIX)) {
          send(callbacks.answer(line));
        } else {
          record(line);
        }
      }
    } catch (IOException e) {
      record("cannot read the rest of the output: " + e);
    } catch (InterruptedException e) {
      // Nothing would answer the server's next call, and it would block for ever.
      process.destroyForcibly();
    } finally {
      outcomes.add("it has ended");
      readyOrEnded.countDown();
    }
  }

  private static BufferedReader linesOf(InputStream stream) {
    return new BufferedReader(new InputStreamReader(stream, UTF_8));
  }

  private void send(String line) throws IOException {
    OutputStream input = process.getOutputStream();
    synchronized (input) {
      input.write((line + "\n").getBytes(UTF_8));
      input.flush();
    }
  }

  private void record(String line) {
    if (WARNING.matcher(line).find()) {
      TestLog.warn(line);
    }
    synchronized (output) {
      if (output.size() == OUTPUT_LINES_MAX) {
        output.removeFirst();
      }
      output.addLast(line);
    }
  }

  /** Sends one of the server's input commands and waits for it. Throws if it fails. */
  synchronized void command(String command) throws IOException {
    String outcome = "it has ended";
    if (isRunning()) {
      send(command);
      for (outcomesDue++; outcomesDue > 0; outcomesDue--) {
        outcome = awaitOutcome(command);
      }
    }
    if (!outcome.endsWith("\"error\":null}")) {
      throw new IOException(
          "Cellar's command '" + command + "' failed: " + outcome + "; its output:\n" + output());
    }
  }

  private String awaitOutcome(String command) throws IOException {
    try {
      String outcome = outcomes.poll(START_SECONDS_MAX, SECONDS);
      if (outcome == null) {
        throw new IOException("Cellar did not " + command + " in time; its output:\n" + output());
      }
      return outcome;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for Cellar to " + command);
    }
  }

  /** Returns whether the process has not ended. */
  boolean isRunning() {
    return process.isAlive();
  }

  /** Returns the line of JSON with the server's addresses. */
  String readyLine() {
    return readyLine;
  }

  /** Returns the last lines that the server has printed. */
  String output() {
    synchronized (output) {
      return String.join("\n", output);
    }
  }

  /** Stops the server and waits until its ports are free. Kills one that does not stop. */
  void stop() {
    clockWatch.check();
    try {
      process.getOutputStream().close();
      if (!process.waitFor(STOP_SECONDS_MAX, SECONDS)) {
        process.destroyForcibly().waitFor();
      }
    } catch (IOException e) {
      process.destroyForcibly();
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
