package io.cellardb.flink.table;

import io.cellardb.client.CellarException;
import io.cellardb.client.Declaration;
import java.util.List;
import java.util.Set;

/** The rules for a SQL job that writes a declared table. */
final class DeclaredWrites {
  /** The codecs that decode an empty value, and a program's own, which may. */
  private static final Set<String> TAKE_EMPTY = Set.of("text", "binary", "hex", "custom");

  /** What a NULL does to its column. */
  enum OnNull {
    STORE,
    DELETE,
    FAIL
  }

  private DeclaredWrites() {}

  /** {@code stored} is the value that stands for NULL in a table without a declaration. */
  static OnNull onNull(Declaration declaration, String column, String stored) {
    String codec = declaration.codecOf(column);
    if (codec == null || TAKE_EMPTY.contains(codec) || isJson(codec, stored)) {
      return OnNull.STORE;
    }
    return declaration.isRequired(column) ? OnNull.FAIL : OnNull.DELETE;
  }

  /** A {@code null-string-literal} that is JSON, such as the default, can be read as it is. */
  static boolean isJson(String codec, String stored) {
    return codec.equals("json") && stored.strip().matches("(?s)null|true|false|[-\\d\"\\[{].*");
  }

  /** Throws if the server would refuse to prepare the puts of these columns. */
  static void checkIndexes(Declaration declaration, List<String> columns, boolean hasTimestamp)
      throws CellarException {
    for (Declaration.Index index : declaration.indexes()) {
      if (index.columns().stream().noneMatch(columns::contains)) {
        continue;
      }
      String reason = null;
      if (index.isUnique()) {
        reason =
            "it is unique, and a sink cannot keep a value free until its commit. Leave them out";
      } else if (!columns.containsAll(index.columns())) {
        reason = "the sink writes only some of them. Write all of them, or none";
      } else if (hasTimestamp) {
        reason = "they take no timestamp. Remove the metadata column 'timestamp'";
      }
      if (reason != null) {
        String message =
            "Cannot write the fields %s of index %s: %s."
                .formatted(index.columns(), index.name(), reason);
        throw new CellarException("BAD_REQUEST", false, message, null);
      }
    }
  }
}
