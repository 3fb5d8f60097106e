package io.cellardb.testing.callbacks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.apache.hadoop.hbase.DoNotRetryIOException;
import org.apache.hadoop.hbase.UnknownScannerException;

/** Answers a server's calls, one at a time, and fails those that pass the time limit. */
public final class Callbacks implements AutoCloseable {
  /** Starts the lines of the server's output that are calls. */
  public static final String CALL_PREFIX = "call ";

  private static final String TIMEOUT_PROPERTY = "cellar.filter.timeout.ms";
  private static final long TIMEOUT_MS_DEFAULT = 10_000;
  private static final long TICK_MS = 100;

  private static final byte SUCCEEDED = 0;
  private static final byte RETRYABLE = 1;
  private static final byte FINAL = 2;

  private final UserObjects objects = new UserObjects();
  private ExecutorService runner;
  private volatile Thread thread;

  /** Runs the call in this line, and returns the line of the reply. */
  public String answer(String line) throws InterruptedException {
    ByteBuffer call =
        ByteBuffer.wrap(Base64.getDecoder().decode(line.substring(CALL_PREFIX.length())));
    byte operation = call.get();
    int id = call.getInt();
    if (runner == null) {
      runner = Executors.newSingleThreadExecutor(this::newThread);
    }
    try {
      return reply(SUCCEEDED, await(runner.submit(() -> objects.run(operation, id, call))));
    } catch (ExecutionException e) {
      return failure(asSent(e.getCause(), objects.isOfScan(id)));
    } catch (DoNotRetryIOException e) {
      // The thread may ignore its interrupt, so later calls get another.
      close();
      return failure(e);
    }
  }

  private Thread newThread(Runnable work) {
    thread = new Thread(work, "cellar-filters");
    thread.setDaemon(true);
    return thread;
  }

  /** Counts ticks and not the clock, so that no time passes while a debugger suspends the JVM. */
  private byte[] await(Future<byte[]> result)
      throws InterruptedException, ExecutionException, DoNotRetryIOException {
    long limitMs = Long.getLong(TIMEOUT_PROPERTY, TIMEOUT_MS_DEFAULT);
    for (long waitedMs = 0; ; ) {
      try {
        return result.get(TICK_MS, MILLISECONDS);
      } catch (TimeoutException e) {
        ThreadInfo state = ManagementFactory.getThreadMXBean().getThreadInfo(thread.getId());
        waitedMs += state != null && state.isSuspended() ? 0 : TICK_MS;
        if (waitedMs >= limitMs) {
          throw timeout(limitMs);
        }
      }
    }
  }

  private DoNotRetryIOException timeout(long limitMs) {
    DoNotRetryIOException timeout =
        new DoNotRetryIOException(
            "a filter or comparator did not return within "
                + limitMs
                + " ms (system property "
                + TIMEOUT_PROPERTY
                + "). Cellar serves nothing while one runs, so it must not call HBase");
    timeout.setStackTrace(thread.getStackTrace());
    return timeout;
  }

  /** Returns what HBase sends for this error (RSRpcServices#scan, RpcServer#call). */
  private static IOException asSent(Throwable error, boolean isOfScan) {
    if (error instanceof LinkageError || (isOfScan && error instanceof FileNotFoundException)) {
      return new DoNotRetryIOException(error);
    }
    if (!(error instanceof IOException)) {
      return new IOException(error.getMessage(), error);
    }
    boolean resetsScanner = isOfScan && !(error instanceof DoNotRetryIOException);
    return resetsScanner ? scannerReset((IOException) error) : (IOException) error;
  }

  private static IOException scannerReset(IOException cause) {
    String message = "Scanner is closed on the server-side";
    try {
      return (IOException)
          Class.forName("org.apache.hadoop.hbase.exceptions.ScannerResetException")
              .getConstructor(String.class, Exception.class)
              .newInstance(message, cause);
    } catch (ReflectiveOperationException e) {
      return (IOException) new UnknownScannerException(message).initCause(cause);
    }
  }

  private static String failure(IOException error) {
    StringWriter printed = new StringWriter();
    error.printStackTrace(new PrintWriter(printed));
    String frames = printed.toString().substring(error.toString().length());
    String trace = error.getClass().getName() + ": " + error.getMessage() + frames;
    return reply(error instanceof DoNotRetryIOException ? FINAL : RETRYABLE, trace.getBytes(UTF_8));
  }

  private static String reply(byte status, byte[] body) {
    byte[] reply = ByteBuffer.allocate(1 + body.length).put(status).put(body).array();
    return "reply " + Base64.getEncoder().encodeToString(reply);
  }

  /** Interrupts and ends the thread that runs the calls. */
  @Override
  public void close() {
    if (runner != null) {
      runner.shutdownNow();
      runner = null;
    }
  }
}
