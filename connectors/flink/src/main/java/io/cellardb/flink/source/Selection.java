package io.cellardb.flink.source;

import io.cellardb.client.ConnectionSettings;
import io.cellardb.client.Values;
import java.io.Serializable;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.annotation.Internal;

/**
 * A table and the columns to read, each {@code family} or {@code family:qualifier}.
 *
 * @param columns a row exists if it has one of them; empty for all
 * @param values those of them whose cells are fetched; null for all
 */
@Internal
public record Selection(
    ConnectionSettings connection, String table, List<String> columns, List<String> values)
    implements Serializable {

  /** Throws IllegalArgumentException for a URL with several servers. */
  public Selection {
    if (connection.addresses().size() > 1) {
      throw new IllegalArgumentException(
          "Cannot read table "
              + table
              + " from several servers: each has its own TSOs, so they have no common state."
              + " Declare a source for each server, and take their union.");
    }
  }

  List<String> families() {
    return columns.stream().map(column -> column.split(":", 2)[0]).toList();
  }

  /** Returns a new request body. */
  Map<String, Object> parameters() {
    Map<String, Object> body = new HashMap<>();
    body.put("encoding", "base64");
    body.put("column", columns.stream().map(Selection::encode).toList());
    if (values != null) {
      body.put("values", values.stream().map(Selection::encode).toList());
    }
    return body;
  }

  private static String encode(String column) {
    String[] parts = column.split(":", 2);
    String family = parts[0].replace(",", "\\x2C");
    return parts.length == 1
        ? family
        : family + ":" + Base64.getEncoder().encodeToString(Values.of(parts[1]));
  }
}
