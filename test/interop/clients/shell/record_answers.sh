#!/bin/sh
# Records test/unit/cli/shell/hbase_answers.txt anew: runs its `> ` lines in HBase's shell 2.4.17 on a real HBase.
# Usage: record_answers.sh ZOOKEEPER_HOST:PORT [PREFIX]. PREFIX replaces `sh_` in table names on the server.
. "$(dirname "$0")/../lib.sh"
prefix=${2:-sh_}
answers=$root/test/unit/cli/shell/hbase_answers.txt
lib=$(maven_jars shell org.apache.hbase:hbase-shell:2.4.17 org.jruby:jruby-complete:9.2.13.0 org.slf4j:slf4j-nop:1.7.36)
work=$(mktemp -d)
mkdir "$work/ruby" "$work/conf"
(cd "$work/ruby" && jar xf "$lib/hbase-shell-2.4.17.jar")
cat > "$work/conf/hbase-site.xml" <<XML
<configuration>
  <property><name>hbase.zookeeper.quorum</name><value>${1%:*}</value></property>
  <property><name>hbase.zookeeper.property.clientPort</name><value>${1##*:}</value></property>
  <property><name>hbase.client.retries.number</name><value>4</value></property>
  <property><name>hbase.shell.timestamp.format.epoch</name><value>true</value></property>
</configuration>
XML
{ sed -n 's/^> //p' "$answers" | sed "s/sh_/$prefix/g"; echo exit; } > "$work/script.rb"
# shellcheck disable=SC2086
LC_ALL=C.UTF-8 java -Xmx768m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 $java_opens -Dhbase.ruby.sources="$work/ruby" \
  -cp "$work/conf:$lib/*" org.jruby.JarBootstrapMain < "$work/script.rb" > "$work/raw.txt" 2>&1 ||
  { tail -n 20 "$work/raw.txt" >&2; exit 1; }
sed -E -f "$here/shell/answers.sed" "$work/raw.txt" | sed "s/$prefix/sh_/g; s/$prefix/SH_/gI" > "$answers"
rm -r "$work"
