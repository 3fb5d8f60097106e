#!/bin/sh
# OpenTSDB's daemon with its tables in the server: written and queried over its HTTP API.
. "$(dirname "$0")/../lib.sh"
# Its own choice of netty is older than what asynchbase was compiled with, and it expects the JAXB of Java 8.
lib=$(maven_jars opentsdb io.netty:netty:3.10.6.Final net.opentsdb:opentsdb:2.4.1 javax.xml.bind:jaxb-api:2.3.1)
start_server --table tsdb:t --table tsdb-uid:id,name --table tsdb-tree:t --table tsdb-meta:name
port=$(node -e "const s = require('node:net').createServer().listen(0, '127.0.0.1', () => { console.log(String(s.address().port)); s.close(); })")
work=$(mktemp -d)
trap 'kill $server_pid 2>/dev/null || :; rm -rf "$work" "$server_out"' EXIT
cat > "$work/opentsdb.conf" <<CONF
tsd.network.bind = 127.0.0.1
tsd.network.port = $port
tsd.http.staticroot = $work
tsd.http.cachedir = $work
tsd.core.auto_create_metrics = true
tsd.core.meta.enable_tsuid_tracking = true
tsd.core.meta.enable_realtime_ts = true
tsd.core.enable_ui = false
tsd.storage.flush_interval = 50
tsd.storage.hbase.zk_quorum = $zookeeper
CONF
start_gateway net.opentsdb.tools.TSDMain "$port" --config "$work/opentsdb.conf"
trap 'kill $gateway_pid $server_pid 2>/dev/null || :; rm -rf "$work" "$gateway_dir" "$server_out"' EXIT
node "$here/opentsdb/steps.mjs" "http://127.0.0.1:$port" || { tail -25 "$gateway_dir/log"; exit 1; }
