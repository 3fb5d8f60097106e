#!/usr/bin/env bash
# Checks that the compiled kit links to the oldest and the newest supported HBase and Hadoop, and
# that HBase's other test jars link to the kit.
# .ci/lint-kits runs it, after `mvn dependency:copy@links` has fetched their jars.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
jars=target/links
javac -J-XX:TieredStopAtLevel=1 -d "$jars" links/src/Links.java

# These appear only in the signatures of methods that throw, or return null.
OF_A_SERVER='needs \S*/(HMaster|HRegion|HRegionServer|JVMClusterUtil\S*|OnlineRegions|Region)$'
OF_HBASE_3='^SharedAsyncConnection needs \S*/AsyncConnection.isClosed'
# HBase's own test of its ZooKeeper's command line. Only hbase-zookeeper has the result's class, which
# the kit cannot name: clients that lack it could not reflect on the utility.
OF_A_REAL_ZOOKEEPER='^TestZKMainServer needs \S*getZooKeeperWatcher'

# check MODULE HBASE HADOOP [ALLOWED]
check() {
  local path
  path=$(printf '%s:' "$1/target/classes" testing/target/classes "$jars"/hbase-*-"$2".jar "$jars/hadoop-common-$3.jar")
  java -XX:TieredStopAtLevel=1 -cp "$jars" Links "$1/target/classes" "$path" "${4:-^$}" && return
  echo "$1 does not link to HBase $2 with Hadoop $3" >&2
  status=1
}

# behind MODULE HBASE [ALLOWED]: each test jar of that release links to the kit, behind it and ahead.
behind() {
  local kit=$1/target/classes:testing/target/classes tests=("$jars"/hbase-*-"$2"-tests.jar) rest jar path
  rest=$(printf '%s:' "${tests[@]}" "$jars"/hbase-*-"$2".jar)
  for jar in "${tests[@]}"; do
    for path in "$jar:$kit:$rest" "$kit:$rest"; do
      java -XX:TieredStopAtLevel=1 -cp "$jars" Links "$jar" "$path" "${3:-^$}" && continue
      echo "$jar does not link to $1 on a class path that begins with ${path%%:*}" >&2
      status=1
    done
  done
}

status=0
check testing 1.1.13 2.5.1
check testing 2.0.6 2.5.1
check testing 3.0.1 3.4.2
check hbase1-testing-util 1.1.13 2.5.1 "$OF_A_SERVER"
check hbase1-testing-util 1.7.2 3.4.2 "$OF_A_SERVER"
check hbase-testing-util 2.0.6 2.5.1 "$OF_A_SERVER|$OF_HBASE_3"
check hbase-testing-util 2.6.3 3.4.2 "$OF_A_SERVER"
check hbase3-testing-util 3.0.1 3.4.2 "$OF_A_SERVER"
behind hbase1-testing-util 1.1.13
behind hbase1-testing-util 1.7.2
behind hbase-testing-util 2.0.6 "$OF_A_REAL_ZOOKEEPER"
behind hbase-testing-util 2.6.3 "$OF_A_REAL_ZOOKEEPER"
behind hbase3-testing-util 3.0.1
exit $status
