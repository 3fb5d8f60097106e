#!/bin/sh
# HBase's own TestThriftConnection, whose client is ThriftConnection, against the built-in Thrift 2.
. "$(dirname "$0")/../lib.sh"
version=2.6.1
lib=$(maven_jars thrift org.apache.hbase:hbase-thrift:$version org.slf4j:slf4j-nop:1.7.36)
tests=$(maven_jars thrift-tests org.apache.hbase:hbase-thrift:$version:tests org.apache.hbase:hbase-server:$version:tests \
  org.apache.hbase:hbase-common:$version:tests org.apache.hbase:hbase-zookeeper:$version:tests org.apache.hbase:hbase-annotations:2.6.3:tests \
  junit:junit:4.13.2)
start_server
mkdir -p "$cache/thrift-connection"
cd "$cache/thrift-connection"
# shellcheck disable=SC2086
java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 $java_opens -cp "$lib/*:$tests/*" \
  "$here/thrift-connection/Run.java" "${zookeeper##*:}" "${thrift2##*:}"
