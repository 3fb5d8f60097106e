package io.cellardb.flink.source;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.cellardb.client.Backoff;
import io.cellardb.client.BinaryResponse;
import io.cellardb.client.CellarException;
import io.cellardb.client.Server;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.apache.flink.annotation.Internal;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The routes that read one table. A method makes one attempt unless it says otherwise, and throws
 * {@link CellarException} if it is refused or not answered. Thread-safe.
 */
@Internal
public final class TableClient {
  private static final Logger LOG = LoggerFactory.getLogger(TableClient.class);
  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(5);

  private final Selection selection;
  private final Server server;
  private final boolean refusesTtl;

  /** The rows of a page, and the part of its range that follows them, or null. */
  record Page(List<CellarRow> rows, KeyRange rest) {}

  public TableClient(Selection selection) throws IOException {
    this(selection, false);
  }

  /** With {@code refusesTtl}, a page fails at a cell that has a time to live. */
  TableClient(Selection selection, boolean refusesTtl) throws IOException {
    this.refusesTtl = refusesTtl;
    this.selection = selection;
    server = Server.all(selection.connection()).get(0);
  }

  /** Repeats an attempt for the URL's {@code retry_timeout}. */
  public <T> T retrying(Backoff.Attempt<T> attempt) throws IOException {
    return server.retrying(attempt);
  }

  /** Returns the ranges of the regions. Throws if the table is disabled or lacks a family. */
  public List<KeyRange> regions() throws IOException {
    JsonObject answer = server.describe(selection.table());
    List<String> families = new ArrayList<>();
    for (JsonElement family : answer.getAsJsonArray("families")) {
      families.add(family.getAsJsonObject().get("name").getAsString());
    }
    String what = "Cannot read table " + selection.table() + " on " + server.address() + ": ";
    for (String family : selection.families()) {
      if (!families.contains(family)) {
        String message = what + "it has no column family '" + family + "', only " + families;
        throw new CellarException("FAMILY_NOT_FOUND", false, message, null);
      }
    }
    if (!answer.get("enabled").getAsBoolean()) {
      throw new CellarException("TABLE_DISABLED", false, what + "it is disabled", null);
    }
    List<KeyRange> regions = new ArrayList<>();
    List<JsonElement> starts = answer.getAsJsonArray("start_keys").asList();
    for (int i = 0; i < starts.size(); i++) {
      String stop = i + 1 < starts.size() ? hexOf(starts.get(i + 1).getAsString()) : "";
      regions.add(new KeyRange(hexOf(starts.get(i).getAsString()), stop));
    }
    return regions;
  }

  /**
   * Returns the current rows with these keys. Each request reads the first row from a key on, which
   * also rules out all keys before that row.
   */
  public List<CellarRow> get(List<byte[]> keys) throws IOException {
    NavigableSet<String> wanted = new TreeSet<>(keys.stream().map(KeyRange::hex).toList());
    List<CellarRow> rows = new ArrayList<>();
    for (String next = wanted.ceiling(""); next != null; ) {
      Page page = page(null, new KeyRange(next, wanted.last() + "00"), 1);
      page.rows().stream()
          .filter(row -> wanted.contains(KeyRange.hex(row.key())))
          .forEach(rows::add);
      next = page.rest() == null ? null : wanted.ceiling(page.rest().start());
    }
    return rows;
  }

  /** Reads the ranges as of one TSO, with retries. */
  public void scan(List<KeyRange> ranges, Duration lease, Consumer<CellarRow> consumer)
      throws IOException {
    Position pin = retrying(() -> pin(lease));
    try {
      for (KeyRange range : ranges) {
        for (KeyRange rest = range; rest != null; ) {
          Page page = pinnedPage(pin, lease, rest, Long.MAX_VALUE);
          page.rows().forEach(consumer);
          rest = page.rest();
        }
      }
    } finally {
      release(pin);
    }
  }

  Position pin(Duration lease) throws IOException {
    JsonObject answer =
        server.post("/api/pins", Map.of("lease", lease.toSeconds(), "owner", owner()));
    return new Position(answer.get("server_id").getAsString(), answer.get("pin").getAsLong());
  }

  void renew(Position pin, Duration lease) throws IOException {
    server.post(
        "/api/pins/renew",
        Map.of(
            "pin", String.valueOf(pin.tso()),
            "server_id", pin.serverId(),
            "lease", lease.toSeconds(),
            "owner", owner()));
  }

  /** Does not throw: a pin that stays ends with its lease. */
  void release(Position pin) {
    try {
      Map<String, ?> body = Map.of("pin", String.valueOf(pin.tso()), "server_id", pin.serverId());
      server.post("/api/pins/release", body, RELEASE_TIMEOUT);
    } catch (IOException e) {
      LOG.warn("Failed to release the pin at TSO {}; it stays until its lease ends", pin.tso(), e);
    }
  }

  private String owner() {
    return "a Flink job that reads " + selection.table();
  }

  /** Reads a page with retries, and pins the TSO again if its pin is gone. */
  Page pinnedPage(Position pin, Duration lease, KeyRange range, long limit) throws IOException {
    return retrying(() -> {
      try {
        return page(pin, range, limit);
      } catch (CellarException e) {
        if (!e.code().equals("PIN_NOT_FOUND")) {
          throw e;
        }
        renew(pin, lease);
        return page(pin, range, limit);
      }
    });
  }

  private Page page(Position pin, KeyRange range, long limit) throws IOException {
    Map<String, Object> body = selection.parameters();
    body.put("start", base64Of(range.start()));
    body.put("stop", base64Of(range.stop()));
    body.put("limit", Math.min(limit, Integer.MAX_VALUE));
    if (refusesTtl) {
      body.put("refuse_ttl", true);
    }
    if (pin != null) {
      body.put("pin", String.valueOf(pin.tso()));
      body.put("server_id", pin.serverId());
    }
    try (BinaryResponse response = server.read(selection.table(), "/cells", body)) {
      long tso = Long.parseLong(response.header("x-tso").orElseThrow());
      String next = response.header("x-next-start").orElse(null);
      KeyRange rest = next == null ? null : new KeyRange(hexOf(next), range.stop());
      return new Page(CellarRow.allOf(response.readAll(), tso), rest);
    } catch (CellarException e) {
      // A truncation or an alteration disables the table for a moment.
      boolean isDisabled = e.code().equals("TableNotEnabledException");
      throw isDisabled ? new CellarException(e.code(), true, e.getMessage(), null) : e;
    }
  }

  /** Opens the stream of the changes after a split's position. */
  BinaryResponse follow(CellarSplit split, boolean ignoresTtl) throws IOException {
    Map<String, Object> body = selection.parameters();
    body.put("server_id", split.position().serverId());
    body.put("after_tso", String.valueOf(split.position().tso()));
    body.put("after", base64Of(split.lastRow()));
    body.put("ignore_ttl", ignoresTtl);
    body.put("progress", true);
    return server.read(selection.table(), "/changes", body);
  }

  private static String hexOf(String base64) {
    return KeyRange.hex(Base64.getDecoder().decode(base64));
  }

  private static String base64Of(String hex) {
    return Base64.getEncoder().encodeToString(HexFormat.of().parseHex(hex));
  }
}
