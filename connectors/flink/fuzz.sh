#!/bin/sh
# Fuzzes the source's readers of pages and frames with Jazzer: `sh fuzz.sh [SECONDS]`, by default 600.
# The corpus and the findings go to target/fuzz.
set -eu
cd "$(dirname "$0")"
dir=target/fuzz
mkdir -p $dir/corpus
mvn -B -q test-compile dependency:build-classpath -Dmdep.outputFile=$dir/path
for jar in jazzer jazzer-api; do
  mvn -B -q dependency:copy -Dartifact=com.code-intelligence:$jar:0.30.0 -DoutputDirectory=$dir
done
exec java -XX:+UseSerialGC -cp "$dir/*:target/flink-1.20/classes:target/flink-1.20/test-classes:$(cat $dir/path)" \
  com.code_intelligence.jazzer.Jazzer --target_class=io.cellardb.flink.source.FramesFuzzTest \
  --target_args=$dir/corpus --instrumentation_includes='io.cellardb.**' --reproducer_path=$dir \
  -artifact_prefix=$dir/ -max_total_time="${1:-600}" -timeout=30 -print_final_stats=1 $dir/corpus
