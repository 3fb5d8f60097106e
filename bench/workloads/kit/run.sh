#!/usr/bin/env bash
# Times one test from its JVM's start to its end, on HBase's mini cluster and on the Java kit, in
# alternating rounds: `npm run bench -- kit [ROUNDS]`. Needs Java 17 and Maven.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
rounds=${1:-3}
[[ $rounds =~ ^[1-9][0-9]*$ ]] || { echo 'usage: npm run bench -- kit [ROUNDS]' >&2 && exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# For OPENS, the flags that HBase's servers need on Java 17.
home=$root/test/interop/hbase-suite
. "$home/common.sh"
unset CELLAR_BIN

npm run --silent --prefix "$root" package -- executable >&2
mvn -B -q -f "$root/kits/java" clean install >&2
cd "$work"
for side in kit mini-cluster; do
  mvn -B -q -f "$root/kits/java/tests" -P$side -Dhbase.version=2.6.3-hadoop3 \
    dependency:build-classpath -Dmdep.outputFile="$work/$side.path" >&2
done
javac -proc:none -nowarn -cp "$(cat mini-cluster.path)" -d . "$root/bench/workloads/kit/FirstTest.java"

# measure SIDE SERIES: appends one time to the file SERIES.
measure() {
  # shellcheck disable=SC2086 # One argument a flag.
  java $OPENS -cp ".:$(cat "$1.path")" org.junit.runner.JUnitCore FirstTest >log 2>&1 ||
    { cat log >&2 && exit 1; }
  sed -n 's/^ended after ms //p' log >>"$2"
}
median() { sort -n "$1" | sed -n "$(((rounds + 1) / 2))p"; }

for round in $(seq "$rounds"); do
  export XDG_CACHE_HOME=$work/cache-$round
  measure mini-cluster hbase
  measure kit first
  measure kit later
done

report() {
  awk -v name="$1" -v ms="$(median "$2")" -v hbase="$(median hbase)" -v all="$(xargs <"$2")" \
    'BEGIN { printf "%-36s %6d ms  %4.1f x  (%s)\n", name, ms, hbase / ms, all }'
}
echo "From the JVM's start to the first test's end; medians of $rounds. The goal is 4 x."
report "HBase 2.6.3's mini cluster" hbase
report 'the kit' later
report 'the kit, first run: unpacks itself' first
