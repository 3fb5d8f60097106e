#!/bin/sh
# Edges of administration, scans and ZooKeeper, against what Apache HBase 2.6.3 does.
. "$(dirname "$0")/../lib.sh"
[ -n "${RECORD_FROM:-}" ] || start_server
lib=$(java_client_jars 2.6.4-hadoop3)
transcript java-edges "$lib" expected.txt
