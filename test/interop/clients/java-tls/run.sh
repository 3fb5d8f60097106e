#!/bin/sh
# HBase's Java client and the Flink connector's HTTP client against a server that requires client
# certificates, with the settings of docs/security.md. Also HBase's slow-log calls. Needs openssl.
. "$(dirname "$0")/../lib.sh"
lib=$(java_client_jars 2.6.4-hadoop3)
gson=$(maven_jars gson com.google.code.gson:gson:2.15.0)
work=$(mktemp -d)
pids=
trap 'kill $pids 2>/dev/null || :; wait; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
cd "$work"

sh "$root/test/support/certificates.sh" .
for name in client stranger; do
  openssl pkcs12 -export -in $name.crt -inkey $name.key -out $name.p12 -passout pass:changeit
done
keytool -importcert -noprompt -file ca.crt -keystore trust.p12 -storepass changeit 2> /dev/null
{
  echo '<configuration>'
  sed -n '/^```xml/,/^```$/{/^```/d;p;}' "$root/docs/security.md"
  echo '</configuration>'
} > documented.xml

# serve NAME OPTION…: sets address. The server's log is NAME.log.
serve() {
  name=$1
  shift
  node "${CELLAR_DIST:-$root/dist}/cli/main.cjs" serve --port 0 --json "$@" > "$name.json" 2> "$name.log" &
  pids="$pids $!"
  until [ -s "$name.json" ]; do
    kill -0 $! || { cat "$name.log"; exit 1; }
    sleep 0.05
  done
  address=$(sed -E 's/.*"rpc":"([^"]*)".*/\1/' "$name.json")
}
serve plain
plain=$address
serve secure --tls-cert server.crt --tls-key server.key --tls-client-ca ca.crt --slow-request-ms 0

javac -J-XX:TieredStopAtLevel=1 -nowarn -proc:none -cp "$lib/*:$gson/*" -d classes \
  -sourcepath "$root/connectors/flink/src/main/java" "$here/java-tls/Steps.java"
# shellcheck disable=SC2086
java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 $java_opens -cp "classes:$lib/*:$gson/*" \
  -Djavax.net.ssl.keyStore=client.p12 -Djavax.net.ssl.keyStorePassword=changeit \
  -Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=changeit \
  Steps "$address" "$plain"

logged() {
  grep -q "$2" "$1.log" || { echo "the $1 server did not log: $2"; exit 1; }
  echo "logged: $2"
}
logged secure 'does not use TLS'
logged secure 'sent no certificate'
logged secure 'slow request'
logged plain 'wants TLS'
