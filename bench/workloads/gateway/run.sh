#!/bin/sh
# happybase against Cellar's Thrift 1, Apache HBase behind its own gateway, and canned responses.
# Arguments go to measure.py. ZOOKEEPER_PORT names a running HBase on 127.0.0.1, in which the table
# gateway_bench is created and dropped; by default one is started. Needs Python 3, a JDK and Maven.
bench=$(cd "$(dirname "$0")" && pwd)
CLIENTS_HOME=$bench/../../../test/interop/clients
. "$CLIENTS_HOME/lib.sh"
lib=$(maven_jars thrift org.apache.hbase:hbase-thrift:2.6.1 org.slf4j:slf4j-nop:1.7.36)
python=$(python_with happybase==1.3.0 pytest)
gateway_dirs=$(mktemp -d)
work=$gateway_dirs
gateway_pids=
# shellcheck disable=SC2086 # One argument a process or folder.
clean_up() {
  kill $gateway_pids 2>/dev/null || :
  wait
  rm -rf $gateway_dirs
}
trap clean_up EXIT
trap 'exit 130' INT TERM

# start NAME PATTERN COMMAND…: runs it until the script ends, and waits for a line with the pattern.
start() {
  out=$work/$1.out pattern=$2
  shift 2
  "$@" > "$out" 2> "$out.log" &
  gateway_pids="$gateway_pids $!"
  until grep -qs "$pattern" "$out"; do
    kill -0 $! || { cat "$out.log" >&2; exit 1; }
    sleep 0.1
  done
}

if [ -z "${ZOOKEEPER_PORT:-}" ]; then
  start hbase '^ready' "$root/test/interop/hbase-suite/serve-reference"
  ZOOKEEPER_PORT=$(sed -n 's/^zookeeper .*://p' "$work/hbase.out")
fi
zookeeper=127.0.0.1:$ZOOKEEPER_PORT
# The peer gets the optimizing compiler, which the tests turn off.
GATEWAY_JAVA_OPTIONS='-Xmx1g -XX:+UseSerialGC'
start_gateway org.apache.hadoop.hbase.thrift.ThriftServer 19092 -p 19092 -b 127.0.0.1 start
# start_gateway's own trap would remove the folders while Cellar is still closing its store.
trap clean_up EXIT
# SYNC_WAL is the guarantee that HBase gives by default.
start cellar ready node "${CELLAR_DIST:-$root/dist}/cli/main.cjs" serve "$work/data" --json --port 0 --durability SYNC_WAL
start canned . "$python" -B "$bench/canned.py"

"$python" -B "$bench/measure.py" --hbase 19092 --canned "$(cat "$work/canned.out")" \
  --cellar "$(sed -E 's/.*"thrift":"[^"]*:([0-9]+)".*/\1/' "$work/cellar.out")" "$@"
