#!/bin/sh
# Runs a benchmark: `npm run bench -- [NAME] [OPTIONS]`. Without a name it runs the main one.
# docs/bench.md describes them.
set -eu
cd "$(dirname "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH
name=main
case ${1:--} in -*) ;; *) name=$1 && shift ;; esac
build() { node scripts/build_if_stale.mjs; }
compile() { build && tsc -p bench/tsconfig.json "$@"; }
compiled=bench/peers/dist/bench

case $name in
  peers) exec bash bench/peers/install.sh "$@" ;;
  main) compile --noCheck && exec node $compiled/main.js "$@" ;;
  memory) compile --noCheck && exec node $compiled/main.js --part memory "$@" ;;
  backup | bucket | check | client | flink | indexes | micro | service | sessions | shared | tests | txn) compile && exec node "$compiled/workloads/$name/main.js" "$@" ;;
  gateway) build && exec sh bench/workloads/gateway/run.sh "$@" ;;
  order) build && exec node bench/workloads/order/main.mjs "$@" ;;
  kit) exec bash bench/workloads/kit/run.sh "$@" ;;
  startup) build && exec node bench/workloads/startup/startup.mjs "$@" ;;
  *)
    echo "no benchmark is called $name; docs/bench.md lists them" >&2
    exit 2
    ;;
esac
