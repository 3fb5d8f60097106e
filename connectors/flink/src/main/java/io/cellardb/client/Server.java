package io.cellardb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.zip.GZIPOutputStream;
import javax.net.ssl.SSLException;

/**
 * The HTTP API of one server. Each method makes one attempt and throws {@link CellarException} if
 * it is refused or not answered. Thread-safe.
 */
public final class Server {
  private static final Gson GSON = new Gson();
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  private final HttpClient http;
  private final ConnectionSettings settings;
  private final String address;

  private Server(HttpClient http, ConnectionSettings settings, String address) {
    this.http = http;
    this.settings = settings;
    this.address = address;
  }

  /** Returns the servers of the URL, in its order, without connecting to them. */
  public static List<Server> all(ConnectionSettings settings) throws IOException {
    HttpClient.Builder builder =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(CONNECT_TIMEOUT);
    if (settings.get("truststore") != null) {
      builder.sslContext(
          TrustStores.load(settings.get("truststore"), settings.get("truststore_password")));
    }
    HttpClient http = builder.build();
    return settings.addresses().stream().map(url -> new Server(http, settings, url)).toList();
  }

  /** Returns the base URL. */
  public String address() {
    return address;
  }

  /** Repeats an attempt for the URL's {@code retry_timeout}. */
  public <T> T retrying(Backoff.Attempt<T> attempt) throws IOException {
    return Backoff.retry(settings.retryTimeout(), attempt);
  }

  public JsonObject get(String path, Map<String, ?> query) throws IOException {
    return send(request(path, query).GET().build());
  }

  public JsonObject get(String path, Map<String, ?> query, Duration timeout) throws IOException {
    return send(request(path, query).timeout(timeout).GET().build());
  }

  public JsonObject post(String path, Map<String, ?> body) throws IOException {
    return post(path, body, settings.requestTimeout());
  }

  public JsonObject post(String path, Map<String, ?> body, Duration timeout) throws IOException {
    return send(
        request(path, Map.of())
            .timeout(timeout)
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(GSON.toJson(body)))
            .build());
  }

  /** Posts cells as a binary load. */
  public JsonObject load(String path, Map<String, ?> query, CellBuffer cells) throws IOException {
    try {
      return sendCells(path, query, cells);
    } catch (CellarException e) {
      if (cells.largeCell() == null) {
        throw e;
      }
      String message = e.getMessage() + " (the request holds " + cells.largeCell() + ")";
      throw new CellarException(e.code(), e.isRetryable(), message, e.getCause());
    }
  }

  private JsonObject sendCells(String path, Map<String, ?> query, CellBuffer cells)
      throws IOException {
    HttpRequest.Builder request =
        request(path, query).header("Content-Type", "application/octet-stream");
    if (!"gzip".equals(settings.get("compression"))) {
      return send(request.POST(BodyPublishers.ofByteArray(cells.array(), 0, cells.size())).build());
    }
    ByteArrayOutputStream packed = new ByteArrayOutputStream(cells.size() / 4);
    try (GZIPOutputStream gzip = new GZIPOutputStream(packed, 1 << 16)) {
      gzip.write(cells.array(), 0, cells.size());
    }
    request.header("Content-Encoding", "gzip");
    return send(request.POST(BodyPublishers.ofByteArray(packed.toByteArray())).build());
  }

  /** Posts JSON to a route of a table that answers in binary. The caller closes the result. */
  public BinaryResponse read(String table, String route, Map<String, ?> body) throws IOException {
    HttpRequest request =
        request("/api/tables/" + encode(table) + route, Map.of())
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(GSON.toJson(body)))
            .build();
    BinaryResponse response = new BinaryResponse(failureOf(request), settings.requestTimeout());
    try {
      response.begin(exchange(request, info -> response.subscriber()));
      return response;
    } catch (IOException e) {
      response.close();
      throw e;
    }
  }

  /** Returns the description of a table. */
  public JsonObject describe(String table) throws IOException {
    return get("/api/tables/" + encode(table), Map.of());
  }

  static String encode(Object value) {
    return URLEncoder.encode(value.toString(), UTF_8).replace("+", "%20");
  }

  private HttpRequest.Builder request(String path, Map<String, ?> query) {
    String parameters =
        query.entrySet().stream()
            .map(entry -> entry.getKey() + "=" + encode(entry.getValue()))
            .collect(Collectors.joining("&"));
    URI uri = URI.create(address + path + (query.isEmpty() ? "" : "?" + parameters));
    HttpRequest.Builder request = HttpRequest.newBuilder(uri).timeout(settings.requestTimeout());
    if (settings.get("token") != null) {
      request.header("Authorization", "Bearer " + settings.get("token"));
    } else if (settings.get("user") != null) {
      String password = settings.get("password") == null ? "" : settings.get("password");
      byte[] pair = (settings.get("user") + ":" + password).getBytes(UTF_8);
      request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(pair));
    }
    return request;
  }

  private JsonObject send(HttpRequest request) throws IOException {
    HttpResponse<String> response = exchange(request, HttpResponse.BodyHandlers.ofString());
    JsonObject body = parse(response.body());
    if (response.statusCode() == 200 && body.has("status")) {
      return body;
    }
    throw refusal(failureOf(request), response.statusCode(), body);
  }

  private String failureOf(HttpRequest request) {
    return request.method() + " " + address + request.uri().getPath() + " failed: ";
  }

  private <T> HttpResponse<T> exchange(HttpRequest request, HttpResponse.BodyHandler<T> handler)
      throws IOException {
    String what = failureOf(request);
    try {
      return http.send(request, handler);
    } catch (InterruptedException e) {
      throw Backoff.interrupted();
    } catch (IOException e) {
      throw unanswered(what, e);
    }
  }

  static CellarException refusal(String what, int status, JsonObject body) {
    // A proxy in front of the server answers in its own words.
    String code = body.has("error") ? body.get("error").getAsString() : "HTTP_" + status;
    String message =
        body.has("message") ? body.get("message").getAsString() : "the response is not Cellar's";
    boolean retryable =
        body.has("retryable")
            ? body.get("retryable").getAsBoolean()
            : status >= 500 || status == 408 || status == 429;
    return new CellarException(code, retryable, what + code + ": " + message, null);
  }

  /** Names a wrong {@code ssl} parameter, with which every retry would fail too. */
  private CellarException unanswered(String what, IOException error) {
    boolean isPlain = address.startsWith("http:");
    boolean wasDropped =
        !(error instanceof ConnectException || error instanceof HttpTimeoutException);
    if (isPlain && wasDropped && TlsProbe.speaksTls(URI.create(address))) {
      return new CellarException(
          "TLS_REQUIRED", false, what + "the server speaks TLS. Add ssl=true to the URL.", error);
    }
    String hint =
        !isPlain && error instanceof SSLException && !TlsProbe.isUntrusted(error)
            ? " (if the server has no TLS, remove ssl=true from the URL)"
            : "";
    return new CellarException(
        CellarException.NO_ANSWER, !TlsProbe.isUntrusted(error), what + error + hint, error);
  }

  static JsonObject parse(String text) {
    try {
      JsonObject body = GSON.fromJson(text, JsonObject.class);
      return body == null ? new JsonObject() : body;
    } catch (JsonParseException e) {
      return new JsonObject();
    }
  }
}
