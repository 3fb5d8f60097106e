#!/bin/sh
# Java clients before 2.4: `java-old/run.sh [VERSION…]`. Flink's HBase connector brings 2.2.3.
. "$(dirname "$0")/../lib.sh"
[ -n "${RECORD_FROM:-}" ] || start_server
status=0
for version in ${*:-1.4.13 1.7.2 2.2.3}; do
  lib=$(java_client_jars "$version")
  transcript java-old "$lib" "expected-$version.txt" || status=1
done
exit $status
