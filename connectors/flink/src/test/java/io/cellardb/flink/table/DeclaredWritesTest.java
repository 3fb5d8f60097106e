package io.cellardb.flink.table;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;

class DeclaredWritesTest {
  @Test
  void literalsThatAreJsonStayInJsonFields() {
    for (String literal : List.of("null", "{}", "[]", "\"\"", "0", "-1", "false")) {
      assertTrue(DeclaredWrites.isJson("json", literal), literal);
      assertFalse(DeclaredWrites.isJson("long", literal), literal);
    }
    for (String literal : List.of("", "NULL", "none", "\\N")) {
      assertFalse(DeclaredWrites.isJson("json", literal), literal);
    }
  }
}
