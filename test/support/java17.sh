# Sourced by what runs Apache HBase or Flink, whose tested releases do not support Java 25.
# Selects the JDK at JAVA_17_HOME, or else Debian's JDK 17. Without either, the PATH's must be one of 17.
for jdk in "${JAVA_17_HOME:-}" /usr/lib/jvm/java-17-openjdk-*; do
  [ -n "$jdk" ] && [ -x "$jdk/bin/javac" ] || continue
  export JAVA_HOME="$jdk" PATH="$jdk/bin:$PATH"
  break
done
