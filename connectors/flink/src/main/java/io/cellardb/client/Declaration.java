package io.cellardb.client;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonParseException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * What {@code declareTable} has saved in the table attribute CELLAR_TYPES. A column is named as
 * {@link #nameOf} returns it.
 *
 * @param codecs by column, and for a map by family
 * @param indexes those that writes maintain
 */
public record Declaration(
    Map<String, String> codecs, Map<String, Boolean> required, List<Index> indexes) {
  private static final Declaration NONE = new Declaration(Map.of(), Map.of(), List.of());

  /** An index, whose entries are the column family {@code family}. */
  public record Index(String name, String family, List<String> columns, boolean isUnique) {}

  private record Saved(
      boolean declared,
      Map<String, String> fields,
      Map<String, String> maps,
      Map<String, Boolean> required,
      Map<String, SavedIndex> indexes) {}

  private record SavedIndex(List<List<String>> on, boolean unique, String id) {}

  /** Returns an empty declaration if the attribute is null, is of another shape or has none. */
  static Declaration parse(JsonElement attribute, Collection<String> families) {
    Saved saved;
    try {
      saved = attribute == null ? null : new Gson().fromJson(attribute.getAsString(), Saved.class);
    } catch (JsonParseException e) {
      return NONE;
    }
    if (saved == null || !saved.declared()) {
      return NONE;
    }
    List<Index> indexes = new ArrayList<>();
    orEmpty(saved.indexes())
        .forEach((name, index) -> {
          // An index without its family is not built.
          if (index != null && index.on() != null && families.contains("_x" + index.id())) {
            List<String> columns = index.on().stream().map(part -> part.get(0)).toList();
            indexes.add(new Index(name, "_x" + index.id(), columns, index.unique()));
          }
        });
    Map<String, String> codecs = new HashMap<>(orEmpty(saved.fields()));
    codecs.putAll(orEmpty(saved.maps()));
    return new Declaration(codecs, orEmpty(saved.required()), indexes);
  }

  private static <V> Map<String, V> orEmpty(Map<String, V> member) {
    return Objects.requireNonNullElse(member, Map.of());
  }

  /** Returns {@code family:qualifier}, with the qualifier as HBase's {@code toStringBinary}. */
  public static String nameOf(String family, byte[] qualifier) {
    StringBuilder name = new StringBuilder(family).append(':');
    for (byte one : qualifier) {
      boolean isPlain = one >= ' ' && one <= '~' && one != '\\';
      name.append(isPlain ? String.valueOf((char) one) : "\\x%02X".formatted(one & 0xff));
    }
    return name.toString();
  }

  /** Returns the codec of a field or of a map's values, or null if the column is not declared. */
  public String codecOf(String column) {
    return codecs.getOrDefault(column, codecs.get(column.substring(0, column.indexOf(':'))));
  }

  public boolean isRequired(String column) {
    return required.get(column) != null;
  }
}
