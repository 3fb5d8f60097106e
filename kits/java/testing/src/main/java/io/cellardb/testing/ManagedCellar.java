package io.cellardb.testing;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hbase.client.Connection;

/**
 * A {@link Cellar} whose life a test framework manages. Classes, nested classes and tests are
 * scopes. The outermost scope starts and stops the server, and each inner one begins with the
 * content that the set-up of the scope around it left.
 */
public abstract class ManagedCellar {
  private final String[] arguments;
  private final Deque<Scope> scopes = new ArrayDeque<>();
  private volatile Cellar cellar;

  private static final class Scope {
    final Object key;
    boolean hasFixture;

    Scope(Object key) {
      this.key = key;
    }
  }

  ManagedCellar(String... arguments) {
    this.arguments = arguments.clone();
  }

  /**
   * Returns the running instance.
   *
   * @throws IllegalStateException outside the tests and their set-up
   */
  public Cellar get() {
    Cellar running = cellar;
    if (running == null) {
      throw new IllegalStateException(
          "Cellar is not running: register it with JUnit, and use it in tests and their set-up");
    }
    return running;
  }

  /** See {@link Cellar#configuration}. */
  public Configuration configuration() {
    return get().configuration();
  }

  /** See {@link Cellar#connection}. */
  public Connection connection() throws IOException {
    return get().connection();
  }

  /** See {@link Cellar#hbase}. */
  public HBaseControl hbase() {
    return get().hbase();
  }

  /** See {@link Cellar#advanceClock}. */
  public void advanceClock(Duration step) throws IOException {
    get().advanceClock(step);
  }

  /** See {@link Cellar#keepFixture}. */
  public void keepFixture(String name) throws IOException {
    get().keepFixture(name);
  }

  /** See {@link Cellar#reset()}. */
  public void reset() throws IOException {
    get().reset();
  }

  /** See {@link Cellar#reset(String)}. */
  public void reset(String fixture) throws IOException {
    get().reset(fixture);
  }

  /** Returns whether the scope with this key lies within the one with the other key. */
  abstract boolean isWithin(Object inner, Object outer);

  /** Opens a scope. Throws if another is open that it does not lie within. */
  synchronized void enter(Object key) throws IOException {
    Scope outer = scopes.peek();
    if (outer == null) {
      cellar = Cellar.start(arguments);
    } else if (!isWithin(key, outer.key)) {
      throw new IllegalStateException(
          "cannot reset Cellar while another test uses it: run these tests one after the other,"
              + " or register it in an instance field, which gives each test its own server");
    } else if (outer.hasFixture) {
      cellar.reset(fixtureName());
    } else {
      cellar.keepFixture(fixtureName());
      outer.hasFixture = true;
    }
    scopes.push(new Scope(key));
  }

  /** Closes a scope. Does nothing if {@link #enter} failed for it. */
  synchronized void leave(Object key) throws IOException {
    if (scopes.isEmpty() || !scopes.peek().key.equals(key)) {
      return;
    }
    scopes.pop();
    if (scopes.isEmpty()) {
      Cellar stopped = cellar;
      cellar = null;
      stopped.close();
    }
  }

  private String fixtureName() {
    return "cellar-scope-" + scopes.size();
  }
}
