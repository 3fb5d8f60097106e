#!/bin/sh
# The Java lines of README.md and docs/server.md as they are printed, with the newest client on
# Java 25. The server has the default ports, which must be free.
. "$(dirname "$0")/lib.sh"
. "$root/test/support/java17.sh"
lib=$(java_client_jars 3.0.1)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# block PAGE LANGUAGE WORD: prints the page's first block of that language that has the word.
block() {
  awk -v fence='```'"$2" -v word="$3" '
    /^```$/ { if (on && index(text, word)) { printf "%s", text; exit }; on = 0 }
    on { text = text $0 "\n" }
    $0 == fence { on = 1; text = "" }' "$root/$1"
}

mkdir node_modules
ln -s "$root" node_modules/cellardb
block README.md js bank.db > bank.mjs
node bank.mjs > /dev/null
node "$root/dist/cli/main.cjs" create t f --data bank.db > /dev/null
serve_on_default_ports bank.db
trap 'kill $server_pid 2>/dev/null || :; wait; rm -rf "$work"' EXIT

# Each page's lines must print what their last comment says.
for page in README.md docs/server.md; do
  lines=$(block "$page" java createConnection)
  {
    for package in conf hbase hbase.client hbase.util; do echo "import org.apache.hadoop.$package.*;"; done
    printf 'void main() throws Exception {\n%s\n}\n' "$lines"
  } > Example.java
  "$JAVA_25_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$lib/*" Example.java > printed 2> log ||
    { cat log; exit 1; }
  printf '%s\n' "$lines" | sed -n 's#.*; // ##p' | tail -1 | tr -s ', ' '\n' | diff - printed
  echo "$page: prints $(xargs < printed)"
done
