package io.cellardb.testing.hbase;

import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;

/**
 * Announces the server in a real ZooKeeper, by copying the znodes that HBase's clients read. It
 * uses reflection, because the shaded jars have ZooKeeper's client in another package.
 */
final class ZnodeCopier {
  private static final String[] ZNODES = {"hbaseid", "master", "meta-region-server", "running"};
  private static final String SHADED = "org.apache.hadoop.hbase.shaded.";
  private static final int SESSION_MS = 30_000;

  private ZnodeCopier() {}

  /** Copies between two {@code host:port} addresses, and replaces what an earlier server left. */
  static void copy(String from, String to, String parent) throws IOException {
    try (Session source = new Session(from);
        Session target = new Session(to)) {
      for (String name : ZNODES) {
        target.write(parent + "/" + name, source.read(parent + "/" + name));
      }
    } catch (ReflectiveOperationException e) {
      throw new IOException("cannot announce Cellar in the ZooKeeper at " + to, e);
    }
  }

  private static Class<?> load(String name) throws ClassNotFoundException {
    try {
      return Class.forName(SHADED + "org.apache.zookeeper." + name);
    } catch (ClassNotFoundException e) {
      return Class.forName("org.apache.zookeeper." + name);
    }
  }

  private static final class Session implements AutoCloseable {
    private final Class<?> type;
    private final Object client;

    Session(String address) throws ReflectiveOperationException {
      type = load("ZooKeeper");
      Class<?> watcher = load("Watcher");
      Object identity = new Object();
      InvocationHandler ignoreEvents =
          (proxy, method, arguments) ->
              method.getDeclaringClass() == Object.class
                  ? method.invoke(identity, arguments)
                  : null;
      Object idle =
          Proxy.newProxyInstance(watcher.getClassLoader(), new Class<?>[] {watcher}, ignoreEvents);
      client =
          type.getConstructor(String.class, int.class, watcher)
              .newInstance(address, SESSION_MS, idle);
    }

    byte[] read(String path) throws ReflectiveOperationException {
      return (byte[])
          type.getMethod("getData", String.class, boolean.class, load("data.Stat"))
              .invoke(client, path, false, null);
    }

    void write(String path, byte[] data) throws ReflectiveOperationException {
      ensure(path);
      type.getMethod("setData", String.class, byte[].class, int.class)
          .invoke(client, path, data, -1);
    }

    private void ensure(String path) throws ReflectiveOperationException {
      if (path.isEmpty()
          || type.getMethod("exists", String.class, boolean.class).invoke(client, path, false)
              != null) {
        return;
      }
      ensure(path.substring(0, path.lastIndexOf('/')));
      Class<?> mode = load("CreateMode");
      Object open = load("ZooDefs$Ids").getField("OPEN_ACL_UNSAFE").get(null);
      type.getMethod("create", String.class, byte[].class, List.class, mode)
          .invoke(client, path, new byte[0], open, mode.getField("PERSISTENT").get(null));
    }

    @Override
    public void close() throws ReflectiveOperationException {
      type.getMethod("close").invoke(client);
    }
  }
}
