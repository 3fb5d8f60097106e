import java.io.File;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;

/**
 * Checks that each public method of the kit's stand-ins has the signature of HBase's method, so
 * that compiled tests link and their catch clauses compile. HBase is on the class path, and the
 * arguments are the kit's jars, the stand-ins first.
 */
public class Signatures {
  /** In HBase these return classes of jars that a test may lack. The last two are the kit's own. */
  static final Set<String> EXEMPT =
      Set.of(
          "getDFSCluster",
          "startMiniDFSCluster",
          "startMiniMapReduceCluster",
          "getZooKeeperWatcher",
          "getAsyncConnection",
          "numWorkers", // Only HBase 2 has it, but the class of options is shared.
          "advanceClock",
          "cellarProcess");

  /** The helpers of HBase 3's own tests, which are not public, and which HBase 2 lacks. */
  static final String NOT_PUBLIC =
      ".*/(HBaseTestingUtil|SingleProcessHBaseCluster|StartTestingClusterOption)[.$].*";

  public static void main(String[] jars) throws Exception {
    List<String> paths = new ArrayList<>(Arrays.asList(jars));
    paths.addAll(Arrays.asList(System.getProperty("java.class.path").split(File.pathSeparator)));
    List<URL> urls = new ArrayList<>();
    for (String path : paths) {
      urls.add(new File(path).toURI().toURL());
    }
    int count = 0;
    List<String> unknown = new ArrayList<>();
    try (JarFile jar = new JarFile(jars[0]);
        URLClassLoader kit =
            new URLClassLoader(urls.toArray(new URL[0]), ClassLoader.getPlatformClassLoader())) {
      for (String entry : jar.stream().map(Object::toString).toList()) {
        if (!entry.matches("org/apache/[^$]*(\\$\\D+)?\\.class") || entry.matches(NOT_PUBLIC)) {
          continue;
        }
        String name = entry.replace(".class", "").replace('/', '.');
        Set<String> ours = signatures(kit.loadClass(name));
        count += ours.size();
        ours.removeAll(signatures(ClassLoader.getSystemClassLoader().loadClass(name)));
        ours.forEach(signature -> unknown.add(name + ": " + signature));
      }
    }
    unknown.forEach(System.out::println);
    System.out.println(count + " signatures, " + unknown.size() + " that HBase lacks");
    System.exit(count > 0 && unknown.isEmpty() ? 0 : 1);
  }

  static Set<String> signatures(Class<?> type) {
    Set<String> signatures = new TreeSet<>();
    for (Method method : type.getMethods()) {
      if (!EXEMPT.contains(method.getName())) {
        signatures.add(
            (Modifier.isStatic(method.getModifiers()) ? "static " : "")
                + method.getReturnType().getName()
                + " "
                + method.getName()
                + Arrays.toString(method.getParameterTypes())
                + " throws "
                + Arrays.stream(method.getExceptionTypes()).map(Class::getName).sorted().toList());
      }
    }
    return signatures;
  }
}
