package io.cellardb.client;

import java.io.Serializable;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The servers and how to reach them, from a URL such as {@code
 * cellar://h1,h2:16030?write_mode=hash}. Immutable. Messages never quote the URL, which may hold a
 * password.
 */
public final class ConnectionSettings implements Serializable {
  private static final long serialVersionUID = 1L;
  private static final int DEFAULT_PORT = 16030;
  private static final Pattern URL =
      Pattern.compile("(?:jdbc:)?(cellar|https?)://([^/?@]+)/?(?:\\?(.*))?");
  private static final String SECONDS = "[1-9]\\d{0,8}";

  /** The values that each parameter takes. */
  private static final Map<String, String> PARAMETERS =
      Map.of(
          "write_mode", "random|round_robin|hash",
          "user", "[^:]+",
          "password", ".*",
          "token", "[A-Za-z0-9+/=._~-]+",
          "ssl", "true|false",
          "truststore", ".+",
          "truststore_password", ".*",
          "compression", "none|gzip",
          "request_timeout", SECONDS,
          "retry_timeout", SECONDS);

  private final String[] hosts;
  private final TreeMap<String, String> parameters;

  private ConnectionSettings(String[] hosts, Map<String, String> parameters) {
    this.hosts = hosts;
    this.parameters = new TreeMap<>(parameters);
  }

  /** Parses a URL. Throws IllegalArgumentException, also for an unknown parameter. */
  public static ConnectionSettings parse(String url) {
    Matcher match = URL.matcher(url == null ? "" : url.trim());
    if (!match.matches()) {
      throw new IllegalArgumentException(
          "Cannot parse the URL: expected [jdbc:]cellar://HOST[:PORT][,HOST[:PORT]...]"
              + "[?NAME=VALUE&...]");
    }
    ConnectionSettings settings =
        new ConnectionSettings(
            parseHosts(match.group(2), match.group(1)),
            Map.of("ssl", String.valueOf(match.group(1).equals("https"))));
    for (String pair : match.group(3) == null ? new String[0] : match.group(3).split("&")) {
      String[] parts = pair.split("=", 2);
      String value = parts.length == 1 ? "" : parts[1].replace("+", "%2B");
      settings = settings.with(parts[0], URLDecoder.decode(value, StandardCharsets.UTF_8));
    }
    return settings;
  }

  private static String[] parseHosts(String list, String scheme) {
    int defaultPort = Map.of("http", 80, "https", 443).getOrDefault(scheme, DEFAULT_PORT);
    List<String> hosts = new ArrayList<>();
    for (String given : list.split(",", -1)) {
      URI uri = URI.create("http://" + given.trim() + "/");
      String host = uri.getHost() + ":" + (uri.getPort() < 0 ? defaultPort : uri.getPort());
      if (uri.getHost() == null || uri.getPort() > 0xffff || hosts.contains(host)) {
        throw new IllegalArgumentException(
            "Cannot use server '" + given + "': name each server once, as HOST[:PORT]");
      }
      hosts.add(host);
    }
    return hosts.toArray(new String[0]);
  }

  /** Returns a copy with one parameter set; a null value changes nothing. */
  public ConnectionSettings with(String name, String value) {
    if (value == null) {
      return this;
    }
    String allowed = PARAMETERS.get(name);
    if (allowed == null) {
      throw new IllegalArgumentException(
          "Unknown URL parameter '" + name + "': use " + new TreeMap<>(PARAMETERS).keySet());
    }
    if (!value.matches(allowed)) {
      throw new IllegalArgumentException(
          "Invalid value of '"
              + name
              + "': expected "
              + (allowed.equals(SECONDS) ? "a positive number of seconds" : allowed));
    }
    ConnectionSettings copy = new ConnectionSettings(hosts, parameters);
    copy.parameters.put(name, value);
    return copy;
  }

  /** Returns the base URL of each server, in the order given. */
  public List<String> addresses() {
    String scheme = get("ssl").equals("true") ? "https://" : "http://";
    return List.of(hosts).stream().map(host -> scheme + host).toList();
  }

  public WriteMode writeMode() {
    return WriteMode.valueOf(
        parameters.getOrDefault("write_mode", "random").toUpperCase(Locale.ROOT));
  }

  /** Returns whether two writes of one row may reach different servers. */
  public boolean scattersRows() {
    return hosts.length > 1 && writeMode() != WriteMode.HASH;
  }

  /** Returns whether {@link #scattersRows} holds only because the URL names no write mode. */
  public boolean scattersByDefault() {
    return scattersRows() && !parameters.containsKey("write_mode");
  }

  /** Returns the message that refuses {@code what} because of {@link #scattersRows}. */
  public String scatterRefusal(String what) {
    return "Cannot write "
        + what
        + " with write_mode="
        + writeMode().name().toLowerCase(Locale.ROOT)
        + ": the changes of one row would reach different servers. Use write_mode=hash.";
  }

  /** Returns how long a request that failed is repeated. */
  public Duration retryTimeout() {
    return Duration.ofSeconds(Long.parseLong(parameters.getOrDefault("retry_timeout", "60")));
  }

  Duration requestTimeout() {
    return Duration.ofSeconds(Long.parseLong(parameters.getOrDefault("request_timeout", "300")));
  }

  /** Returns a parameter, or null if it is not set. */
  String get(String name) {
    return parameters.get(name);
  }
}
