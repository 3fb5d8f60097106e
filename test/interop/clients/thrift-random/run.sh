#!/bin/sh
# Seeded random calls of both Thrift services: `run.sh [FIRST_SEED [SEEDS [CALLS]]]`. The responses
# of HBase's own gateways are compared with those of the built-in ones and of `cellar gateway`.
# ZOOKEEPER_PORT names an Apache HBase on 127.0.0.1 to put HBase's gateways and `cellar gateway` in
# front of; by default they are in front of the Cellar server. Only tables and namespaces that
# start with `thrift_random` are touched.
. "$(dirname "$0")/../lib.sh"
lib=$(maven_jars thrift org.apache.hbase:hbase-thrift:2.6.1 org.slf4j:slf4j-nop:1.7.36)
python=$(python_with happybase==1.3.0 pytest)
start_server
[ -z "${ZOOKEEPER_PORT:-}" ] || zookeeper=127.0.0.1:$ZOOKEEPER_PORT
start_gateway org.apache.hadoop.hbase.thrift.ThriftServer 19090 -p 19090 -b 127.0.0.1 start
start_gateway org.apache.hadoop.hbase.thrift2.ThriftServer 19091 -p 19091 -b 127.0.0.1 start

node "${CELLAR_DIST:-$root/dist}/cli/main.cjs" gateway "hbase+zk://$zookeeper/hbase" --json \
  --thrift-port 0 --thrift2-port 0 --log-level error > "$gateway_dir/ready" &
ours=$!
gateway_pids="$gateway_pids $ours"
until [ -s "$gateway_dir/ready" ]; do
  kill -0 "$ours" || exit 1
  sleep 0.05
done
ports=$(sed -E 's/.*"thrift":"[^"]*:([0-9]+)","thrift2":"[^"]*:([0-9]+)".*/\1,\2/' "$gateway_dir/ready")

"$python" -B "$here/thrift-random/compare.py" "$lib/hbase-thrift-2.6.1.jar" "${1:-1}" "${2:-2}" "${3:-500}" \
  hbase=19090,19091 "built-in=${thrift##*:},${thrift2##*:}" "gateway=$ports"
