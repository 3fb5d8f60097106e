#!/bin/sh
# Checks the connector: the tests on Flink 1.20, and the jars of both lines.
# Needs Java 17, Maven and `npm ci`; Maven fetches the rest.
set -eu
cd "$(dirname "$0")"
[ -f ../../dist/bundle/library.js ] || npm run --silent --prefix ../.. build
export MAVEN_OPTS="${MAVEN_OPTS:--XX:TieredStopAtLevel=1 -XX:+UseSerialGC}"
mvn -B -ntp package
sh fuzz.sh 10
# The example builds the jar for Flink 2 and runs a job with it.
sh example/run.sh
