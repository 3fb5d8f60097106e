#!/bin/sh
# Spark in local mode, through HBase's TableOutputFormat and TableInputFormat.
. "$(dirname "$0")/../lib.sh"
# Spark's Hadoop is raised to the version that HBase brings: the two meet on one class path.
lib=$(maven_jars spark org.apache.spark:spark-core_2.13:4.3.0 org.apache.hadoop:hadoop-client-api:3.4.2 \
  org.apache.hadoop:hadoop-client-runtime:3.4.2 org.apache.hbase:hbase-shaded-mapreduce:2.6.4-hadoop3)
[ -n "${RECORD_FROM:-}" ] || start_server
transcript spark "$lib" expected.txt
