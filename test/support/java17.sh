# Sourced by what runs Apache HBase or Flink, whose tested releases do not support Java 25.
# Selects the JDK at JAVA_17_HOME, or else Debian's JDK 17. Without either, the PATH's must be one of 17.
# JAVA_25_HOME keeps the JDK that was the default, for the newest client and the manual's examples.
export JAVA_25_HOME="${JAVA_25_HOME:-${JAVA_HOME:-$(readlink -f "$(command -v java)" | sed 's#/bin/java$##')}}"
for jdk in "${JAVA_17_HOME:-}" /usr/lib/jvm/java-17-openjdk-*; do
  [ -n "$jdk" ] && [ -x "$jdk/bin/javac" ] || continue
  export JAVA_HOME="$jdk" PATH="$jdk/bin:$PATH"
  break
done
