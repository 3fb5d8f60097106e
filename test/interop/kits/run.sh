#!/usr/bin/env bash
# Builds the executable and the kits as docs/testing.md says, and tests what was built. Needs
# Java 17 and 25, Maven, Python and micromamba, and installs the rest. Arguments select parts; all but `package` use
# the last build.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
. "$root/test/interop/kits/blocks.sh"
. "$root/test/support/java17.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$(node -p 'require(process.argv[1]).version' "$root/package.json")
export MAVEN_OPTS=${MAVEN_OPTS:--XX:TieredStopAtLevel=1 -XX:+UseSerialGC}
export XDG_CACHE_HOME=$work/cache PIP_DISABLE_PIP_VERSION_CHECK=1 PYTHONDONTWRITEBYTECODE=1
unset CELLAR_BIN

# Replaces the PATH by one with every program but Node's.
hide_node() {
  local folder folders
  mkdir "$work/path"
  IFS=: read -ra folders <<<"$PATH"
  # ln refuses a name that an earlier folder has supplied.
  for folder in "${folders[@]}"; do ln -s "$folder"/* "$work/path" 2>/dev/null || true; done
  rm -f "$work/path"/{node,nodejs,npm,npx}
  PATH=$work/path
}

# expect TEXT COMMAND…: the command must succeed and print the text. Shows its output if not.
expect() {
  local text=$1
  shift
  if "$@" >"$work/log" 2>&1 && grep -F -- "$text" "$work/log" | tail -1; then return; fi
  cat "$work/log"
  echo "failed: $* (expected: $text)" >&2
  return 1
}

kit_tests() { expect 'Failures: 0, Errors: 0, Skipped: 0' mvn -B -f "$root/kits/java/tests" test "$@"; }

part_package() { cd "$root" && bash -ec "$(block sh 1)"; }

part_executable() { node --test "$root/test/interop/kits/executable.mjs"; }

part_manual() {
  mkdir -p "$work/java/src/test/java" "$work/python"
  python3 -m venv "$work/python/.venv"
  hide_node
  cd "$work/java"
  block xml 1 >pom.xml
  block java 1 >src/test/java/OrdersTest.java
  JAVA_HOME=$JAVA_25_HOME expect 'Tests run: 2, Failures: 0, Errors: 0, Skipped: 0' mvn -B test
  cd "$work/python"
  . .venv/bin/activate
  CLONE=$root expect "$version" bash -ec "$(block sh 2)"
  block python 1 >test_orders.py
  expect '2 passed' pytest
}

part_python() {
  python3 -m venv "$work/venv"
  . "$work/venv/bin/activate"
  pip install -q "$root/build/cellardb-$version-py3-none-any.whl" \
    happybase==1.3.0 pytest==9.2.0 pytest-xdist==3.9.0
  cd "$root/kits/python"
  pytest -q -p no:cacheprovider
}

part_java() { kit_tests; }

# The later lines, shaded and not.
part_clients() {
  local tests='-Dtest=!ServerSourceTest'
  kit_tests "$tests" -Dhbase.version=2.4.15
  kit_tests "$tests" -Dhbase.version=2.6.3-hadoop3
  kit_tests "$tests" -Dhbase.version=2.5.11-hadoop3 -Dhbase.client=hbase-client -Pkit,with-zookeeper
}

# in_both_orders OPTION…: tests the kit last and first in a pom with hbase-server and the test jars.
in_both_orders() {
  local common='hbase-common-[^:]*-tests\.jar' kit='cellar-hbase1?-testing-util'
  # Maven would not compile again for another order.
  rm -rf "$root"/kits/java/tests/target/{last,first}
  [[ $(class_path "$root/kits/java/tests" "$@") =~ $common.*$kit ]]
  kit_tests "$@" -Dbuild.name=last
  [[ $(class_path "$root/kits/java/tests" "$@" -Pkit-first) =~ $kit.*$common ]]
  kit_tests "$@" -Dbuild.name=first -Pkit-first
}

part_orders() {
  in_both_orders -Pserver-ahead,hbase-1
  in_both_orders -Pserver-ahead,hbase-1 -Dhbase.version=1.7.2
  in_both_orders -Pserver-ahead,old-hadoop,kit
  in_both_orders -Pjars-ahead,kit '-Dtest=**/contract/*Test'
}

# The oldest and the newest supported clients and Hadoops.
part_lines() {
  kit_tests -Phbase-1
  kit_tests -Phbase-1 -Dhbase.version=1.7.2
  kit_tests -Pold-hadoop,kit
  JAVA_HOME=$JAVA_25_HOME kit_tests -Phbase-3,kit
}

# The oldest supported Java, with the utilities of both lines that run on it.
part_java-8() {
  micromamba create -q -y -p "$work/java-8" -c conda-forge openjdk=8 >/dev/null
  kit_tests -Djvm="$work/java-8/bin/java" -Dhbase.version=2.6.3-hadoop3 '-Dtest=!ServerSourceTest'
  kit_tests -Djvm="$work/java-8/bin/java" -Phbase-1
}

# Checks against HBase itself what the contract tests expect, and the stand-ins' signatures.
part_mini-cluster() {
  on_mini_cluster hbase -Pmini-cluster
  on_mini_cluster hbase3 -Phbase-3,mini-cluster-3
}

# on_mini_cluster LINE PROFILES
on_mini_cluster() {
  kit_tests "$2"
  java -cp "$(class_path "$root/kits/java/tests" "$2")" "$root/test/interop/kits/Signatures.java" \
    "$root/build/cellar-$1-testing-util-$version.jar" "$root/build/cellar-testing-$version.jar"
}

# class_path FOLDER [OPTION…]: prints the class path of the project in that folder.
class_path() {
  mvn -B -q -f "$@" -Dkit.version="$version" -Dmdep.outputFile="$work/class.path" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath >&2
  cat "$work/class.path"
}

part_breakpoint() {
  javac -proc:none -cp "$(class_path "$root/kits/java/tests")" -d "$work/debugged" "$root/test/interop/kits/Breakpoint.java"
  expect 'both breakpoints were usable' java -cp "$work/debugged:$(cat "$work/class.path")" Breakpoint
}

part_spark() {
  cd "$work"
  expect 'pushed down: [b, d]' java --add-exports=java.base/sun.nio.ch=ALL-UNNAMED \
    -cp "$(class_path "$root/test/interop/kits/spark")" "$root/test/interop/kits/spark/Where.java"
}

part_beam() {
  cd "$work"
  mvn -B -q -f "$root/test/interop/kits/beam" -Dkit.version="$version" -DoutputDirectory="$work/beam" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
  if compgen -G 'beam/hbase-*test*'; then
    echo "one of HBase's test jars is on the class path" >&2
    return 1
  fi
  expect 'OK (25 tests)' java -cp 'beam/*' org.junit.runner.JUnitCore org.apache.beam.sdk.io.hbase.HBaseIOTest
}

PARTS=(package executable manual python java clients orders lines java-8 breakpoint mini-cluster beam spark)
for part; do
  if [[ " ${PARTS[*]} " != *" $part "* ]]; then
    echo "no part is called $part; the parts are: ${PARTS[*]}" >&2
    exit 2
  fi
done
[ $# -gt 0 ] || set -- "${PARTS[@]}"
for part; do
  echo "-- $part"
  ("part_$part")
done
