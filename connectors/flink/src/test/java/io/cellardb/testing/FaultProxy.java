package io.cellardb.testing;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;

/** A fixed address in front of a {@link TestServer}, which injects faults at chosen requests. */
public final class FaultProxy implements AutoCloseable {
  private static final HttpClient CLIENT =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private final TestServer target;
  private final HttpServer http;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Map<String, AtomicInteger> counts = new ConcurrentHashMap<>();
  private final Map<String, Fault> faults = new ConcurrentHashMap<>();
  private volatile boolean down;

  public enum Fault {
    KILL_BEFORE,
    KILL_AFTER,
    LOSE_ANSWER,
    /** The server runs the request, but the client gets a refusal that it does not retry. */
    FAIL_AFTER,
    FAIL_BEFORE
  }

  public FaultProxy(TestServer target) throws IOException {
    this(target, null);
  }

  /** Terminates TLS unless {@code tls} is null. */
  public FaultProxy(TestServer target, SSLContext tls) throws IOException {
    this.target = target;
    InetSocketAddress any = new InetSocketAddress("127.0.0.1", 0);
    http = tls == null ? HttpServer.create(any, 0) : HttpsServer.create(any, 0);
    if (http instanceof HttpsServer https) {
      https.setHttpsConfigurator(new HttpsConfigurator(tls));
    }
    http.createContext("/", this::handle);
    http.setExecutor(threads);
    http.start();
  }

  public String host() {
    return "127.0.0.1:" + http.getAddress().getPort();
  }

  /** Plans a fault for the n-th request, from 1, whose path ends in this operation. */
  public FaultProxy inject(String operation, int n, Fault fault) {
    faults.put(operation + n, fault);
    return this;
  }

  public Map<String, Fault> pendingFaults() {
    return Map.copyOf(faults);
  }

  public void setDown(boolean value) {
    down = value;
  }

  private void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      String operation = exchange.getRequestURI().getPath().replaceAll(".*/", "");
      int n = counts.computeIfAbsent(operation, key -> new AtomicInteger()).incrementAndGet();
      Fault fault = faults.remove(operation + n);
      if (fault == Fault.KILL_BEFORE) {
        target.kill();
      }
      if (down || fault == Fault.FAIL_BEFORE) {
        exchange.sendResponseHeaders(down ? 503 : 403, -1);
        return;
      }
      HttpResponse<byte[]> answer = forward(exchange);
      if (fault == Fault.KILL_AFTER) {
        target.kill();
      }
      if (fault == Fault.FAIL_AFTER) {
        exchange.sendResponseHeaders(403, -1);
      } else if (fault != Fault.LOSE_ANSWER) {
        exchange.sendResponseHeaders(answer.statusCode(), answer.body().length);
        exchange.getResponseBody().write(answer.body());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private HttpResponse<byte[]> forward(HttpExchange exchange)
      throws IOException, InterruptedException {
    byte[] body = exchange.getRequestBody().readAllBytes();
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://" + target.host() + exchange.getRequestURI()))
            .method(exchange.getRequestMethod(), HttpRequest.BodyPublishers.ofByteArray(body));
    for (String name : List.of("Authorization", "Content-Type", "Content-Encoding")) {
      exchange
          .getRequestHeaders()
          .getOrDefault(name, List.of())
          .forEach(value -> request.header(name, value));
    }
    return CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
  }

  @Override
  public void close() {
    http.stop(0);
    threads.shutdownNow();
  }
}
