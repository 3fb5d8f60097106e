package io.cellardb.testing;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.Connection;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Cellar for JUnit 5. With {@code @ExtendWith}, or {@code @RegisterExtension} on a static field, a
 * class has one server, and each test starts with the content that {@code @BeforeAll} left. In an
 * instance field, each test has its own server. Methods may take a {@link Cellar}, a {@link
 * Connection} or a {@link Configuration}.
 */
public final class CellarExtension extends ManagedCellar
    implements BeforeAllCallback,
        BeforeEachCallback,
        AfterEachCallback,
        AfterAllCallback,
        ParameterResolver {
  /** Creates an extension whose server has the default options. */
  public CellarExtension() {
    super();
  }

  /** Creates an extension that passes these options to {@code cellar serve}. */
  public CellarExtension(String... arguments) {
    super(arguments);
  }

  @Override
  public void beforeAll(ExtensionContext context) throws IOException {
    enter(context.getUniqueId());
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    enter(context.getUniqueId());
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    leave(context.getUniqueId());
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    leave(context.getUniqueId());
  }

  @Override
  boolean isWithin(Object inner, Object outer) {
    return ((String) inner).startsWith(outer + "/");
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return type == Cellar.class || type == Connection.class || type == Configuration.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    if (type != Connection.class) {
      return type == Cellar.class ? get() : configuration();
    }
    try {
      return connection();
    } catch (IOException e) {
      throw new ParameterResolutionException("cannot connect to Cellar", e);
    }
  }
}
