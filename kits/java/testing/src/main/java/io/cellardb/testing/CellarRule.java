package io.cellardb.testing;

import org.junit.rules.TestRule;
import org.junit.runner.Description;
import org.junit.runners.model.Statement;

/**
 * Cellar for JUnit 4. With both {@code @ClassRule} and {@code @Rule} on a static field, a class has
 * one server, and each test starts with the content that {@code @BeforeClass} left. With only
 * {@code @ClassRule} nothing is reset, and with only {@code @Rule} each test has its own server.
 */
public final class CellarRule extends ManagedCellar implements TestRule {
  /** Creates a rule that passes these options to {@code cellar serve}. */
  public CellarRule(String... arguments) {
    super(arguments);
  }

  @Override
  public Statement apply(Statement base, Description description) {
    return new Statement() {
      @Override
      public void evaluate() throws Throwable {
        enter(description);
        try (AutoCloseable scope = () -> leave(description)) {
          base.evaluate();
        }
      }
    };
  }

  @Override
  boolean isWithin(Object inner, Object outer) {
    Description scope = (Description) outer;
    // Some runners make up their tests' descriptions while they run.
    if (scope.isSuite() && scope.getClassName().equals(((Description) inner).getClassName())) {
      return true;
    }
    for (Description child : scope.getChildren()) {
      if (child.equals(inner) || isWithin(inner, child)) {
        return true;
      }
    }
    return false;
  }
}
