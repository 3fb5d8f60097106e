#!/bin/sh
# usage: distribution.sh VERSION
# Assembles a Flink distribution in target/ (or FLINK_CACHE), unless it is there, and prints its
# folder. PyFlink's two packages hold all of it but the SQL gateway. Needs pip and Maven.
set -eu
cache=${FLINK_CACHE:-$(cd "$(dirname "$0")" && pwd)/target}
home=$cache/flink-$1
if [ ! -d "$home" ]; then
  echo "fetching Flink $1" >&2
  mkdir -p "$cache"
  work=$(mktemp -d "$cache/fetching-XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  # Only the scripts of the wheel are used, so it need not fit this machine's Python.
  python3 -m pip download -q --no-deps --only-binary :all: --python-version 3.11 "apache-flink==$1" >&2
  python3 -m pip download -q --no-deps "apache-flink-libraries==$1" >&2
  python3 -m zipfile -e apache_flink-*.whl wheel
  # Newer releases of the libraries are wheels too.
  if [ -f apache_flink_libraries-*.whl ]; then
    python3 -m zipfile -e apache_flink_libraries-*.whl . && mv pyflink deps
  else
    tar xzf apache?flink?libraries-*.tar.gz --strip-components 1
  fi
  mv wheel/pyflink/conf deps/
  mv wheel/pyflink/bin/* deps/bin/
  chmod +x deps/bin/*
  mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
    "-Dartifact=org.apache.flink:flink-sql-gateway:$1" -DoutputDirectory=deps/opt >&2
  mv deps "$home"
fi
echo "$home"
