package io.cellardb.tests;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import io.cellardb.testing.CellarRule;
import io.cellardb.tests.contract.Rows;
import org.junit.BeforeClass;
import org.junit.ClassRule;
import org.junit.Rule;
import org.junit.Test;
import org.junit.runner.Description;
import org.junit.runners.model.Statement;

public class RuleTest {
  @ClassRule @Rule public static final CellarRule CELLAR = new CellarRule();

  @BeforeClass
  public static void setUp() throws Exception {
    Rows.add(CELLAR.connection(), "class");
  }

  @Test
  public void startsWithTheSetUp() throws Exception {
    assertEquals("class", Rows.keys(CELLAR.connection()));
    Rows.add(CELLAR.connection(), "test");
  }

  @Test
  public void andSoDoesTheNext() throws Exception {
    startsWithTheSetUp();
  }

  @Test
  public void aConcurrentTestIsRefusedAndResetsNothing() throws Exception {
    Rows.add(CELLAR.connection(), "mine");
    Statement other =
        CELLAR.apply(null, Description.createTestDescription(RuleTest.class, "other"));
    assertThrows(IllegalStateException.class, other::evaluate);
    assertEquals("class mine", Rows.keys(CELLAR.connection()));
  }
}
