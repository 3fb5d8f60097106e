#!/bin/sh
# Compares Cellar's REST gateway with HBase's: RemoteHTable, npm's hbase and random requests must get
# the same from both. HBase's gateway stands in front of a Cellar server, where it must also repeat the
# recorded responses. With HBASE_ZOOKEEPER=127.0.0.1:PORT it stands in front of that Apache HBase
# instead, and `cellar gateway` in front of the same cluster is compared, too.
. "$(dirname "$0")/../lib.sh"
lib=$(maven_jars rest org.apache.hbase:hbase-rest:2.6.1 org.apache.hbase:hbase-rest:2.6.1:tests \
  javax.servlet:javax.servlet-api:3.1.0)
# An old one comes in, too, and would be found first.
rm -f "$lib"/servlet-api-2*.jar
npm=$(npm_with hbase@0.6.1)
out=$cache/rest
reference=http://127.0.0.1:18080
rm -rf "$out"
mkdir -p "$out"
javac -J-XX:TieredStopAtLevel=1 -nowarn -proc:none -cp "$lib/*" -d "$out" "$here/rest/Remote.java" 2> "$out/log" ||
  { cat "$out/log"; exit 1; }

# clients URL: prints what the two clients get.
clients() {
  # shellcheck disable=SC2086
  java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 $java_opens -cp "$out:$lib/*" Remote "${1#http://}" 2> "$out/log" ||
    { tail -25 "$out/log" >&2; return 1; }
  node "$here/rest/npm_steps.mjs" "$npm" "$1"
}

# compare NAME URL
compare() {
  clients "$2" > "$out/actual"
  diff "$out/expected" "$out/actual"
  echo "$1: RemoteHTable and npm's hbase, $(wc -l < "$out/actual") lines as from HBase's gateway"
  node "$here/rest/random.mjs" "$reference" "$2" "${REST_SEEDS:-3}"
}

start_server
builtin=$(sed -E 's/.*"rest":"([^"]*)".*/\1/' "$server_out")
zookeeper=${HBASE_ZOOKEEPER:-$zookeeper}
start_gateway org.apache.hadoop.hbase.rest.RESTServer 18080 start
[ -n "${HBASE_ZOOKEEPER:-}" ] || node "$here/rest/replay.mjs" "$reference"
clients "$reference" > "$out/expected"
compare 'cellar serve' "$builtin"

[ -n "${HBASE_ZOOKEEPER:-}" ] || exit 0
node "${CELLAR_DIST:-$root/dist}/cli/main.cjs" gateway "hbase+zk://$zookeeper/hbase" --rest-port 0 > "$out/banner" 2>&1 &
front_pid=$!
# The trap of start_gateway ends these.
server_pid="$server_pid $front_pid"
until front=$(grep -o 'http://127[0-9.:]*' "$out/banner"); do
  kill -0 "$front_pid" 2>/dev/null || { cat "$out/banner"; exit 1; }
  sleep 0.1
done
compare 'cellar gateway' "$front"
