#!/bin/sh
# The table "Client settings" of docs/server.md as it is printed, on a server with the default
# ports, which must be free. JAVAS names the `java` programs to try; by default the one on the PATH.
. "$(dirname "$0")/../lib.sh"
cellar=${CELLAR_DIST:-$root/dist}/cli/main.cjs
out=$cache/settings
mkdir -p "$out"
serve_on_default_ports

rows=$(sed -n '/^## Client settings/,/^##/p' "$root/docs/server.md" | sed -n '/^|---/,/^$/p' | grep '^| ')
# settings_of CLIENT: prints the code in the settings of the row that begins so, as words.
settings_of() {
  echo "$rows" | grep -F "| $1" | cut -d '|' -f 3 | sed 's/` = `/=/g' | grep -o '`[^`]*`' | tr -d '`'
}
[ "$(echo "$rows" | wc -l)" = 5 ] || { echo 'the table has a row without a test'; exit 1; }

# The last row's clients have suites of their own, and examples.sh tries a Java client with a URI.
urls=$(settings_of 'Java 3;')
node "$cellar" shell --server "$(echo "$urls" | head -1)" -e "create 't', 'f'" > /dev/null
for url in $urls; do
  node "$cellar" shell --server "$url" -e list | grep -x t > /dev/null
  echo "connect() by $url: works"
done

status=0
# try ROW VERSION…
try() {
  settings=$(settings_of "$1")
  row=$1
  shift
  for version; do
    lib=$(java_client_jars "$version")
    javac -J-XX:TieredStopAtLevel=1 --release 8 -nowarn -proc:none -cp "$lib/*" -d "$out" "$here/settings/Connect.java"
    for java in ${JAVAS:-java}; do
      # shellcheck disable=SC2086
      if "$java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$out:$lib/*" Connect $settings > "$out/log" 2>&1; then
        echo "$row: $version on $java works"
      else
        echo "$row: $version on $java fails: $(grep -m 1 '^Exception' "$out/log")"
        status=1
      fi
    done
  done
}
try 'Java 1 and 2' 1.7.2 2.2.7 2.6.4-hadoop3
try 'Java 2.5 and later' 2.5.11-hadoop3 2.6.4-hadoop3 3.0.1
try 'Java 2.3 to 2.6' 2.4.15 2.6.4-hadoop3
exit $status
