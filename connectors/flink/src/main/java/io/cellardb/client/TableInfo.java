package io.cellardb.client;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** The id of a table's server, its families but for those of indexes, and its declaration. */
public record TableInfo(String serverId, List<String> families, Declaration declaration) {
  /**
   * Describes a table. Throws {@link CellarException} if it is missing, disabled or read-only, or
   * lacks one of the {@code needed} families.
   */
  public static TableInfo ofWritable(Server server, String table, Collection<String> needed)
      throws IOException {
    JsonObject answer = server.get("/api/tables/" + Server.encode(table), Map.of());
    List<String> families = new ArrayList<>();
    for (JsonElement family : answer.getAsJsonArray("families")) {
      families.add(family.getAsJsonObject().get("name").getAsString());
    }
    JsonObject attributes = answer.getAsJsonObject("attributes");
    Declaration declaration = Declaration.parse(attributes.get("CELLAR_TYPES"), families);
    declaration.indexes().forEach(index -> families.remove(index.family()));
    String what = "Cannot write to table " + table + " on " + server.address() + ": ";
    for (String family : needed) {
      if (!families.contains(family)) {
        String message = what + "it has no column family '" + family + "', only " + families;
        throw new CellarException("FAMILY_NOT_FOUND", false, message, null);
      }
    }
    if (!answer.get("enabled").getAsBoolean()) {
      throw new CellarException("TABLE_DISABLED", false, what + "it is disabled", null);
    }
    JsonElement readOnly = attributes.get("READONLY");
    if (readOnly != null && Boolean.parseBoolean(readOnly.getAsString())) {
      throw new CellarException("TABLE_READ_ONLY", false, what + "it is read-only", null);
    }
    return new TableInfo(answer.get("server_id").getAsString(), List.copyOf(families), declaration);
  }
}
