# Sourced by .ci/run and .ci/full: runs checks with time limits and counts them.
set -u -o pipefail
set -m # Every step is a process group of its own, so that nothing it started outlives it.
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
export CI=true NO_COLOR=1 npm_config_fund=false npm_config_audit=false npm_config_update_notifier=false

passed=0
failed=0
failures=()
group=''
side_group=''
scratch=$(mktemp -d)

end_group() {
  [ -n "$group" ] && kill -KILL -- "-$group" 2>/dev/null
  group=''
}
finish() {
  end_group
  [ -n "$side_group" ] && kill -KILL -- "-$side_group" 2>/dev/null
  rm -rf "$scratch"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

# run SECONDS COMMAND…: no standard input, killed with all its children when the time is up.
run() {
  local seconds=$1 status
  shift
  local started=$SECONDS
  timeout --kill-after=10 "$seconds" "$@" </dev/null &
  group=$!
  wait "$group"
  status=$?
  printf '(%d s)\n' $((SECONDS - started))
  end_group
  return "$status"
}

# count STATUS NAME: one passed or failed check.
count() {
  if [ "$1" = 0 ]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    failures+=("$2")
  fi
}

# step NAME SECONDS COMMAND…: one check.
step() {
  local name=$1 seconds=$2
  shift 2
  printf '\n== %s\n' "$name"
  run "$seconds" "$@"
  count $? "$name"
}

# tests NAME SECONDS COMMAND…: a vitest run, counted test by test. A file that does not load, or an error
# outside any test, counts as one failure.
tests() {
  local name=$1 seconds=$2 report=$scratch/tests.json status counts
  shift 2
  printf '\n== %s\n' "$name"
  rm -f "$report"
  run "$seconds" "$@" --reporter=default --reporter=json --outputFile.json="$report"
  status=$?
  counts=$(node .ci/count-tests.mjs "$report" "$status") || counts='0 1'
  passed=$((passed + ${counts% *}))
  failed=$((failed + ${counts#* }))
  [ "${counts#* }" = 0 ] || failures+=("$name")
}

# side NAME SECONDS COMMAND…: a check that `collect_side` reports later.
side() {
  local name=$1 seconds=$2 started=$SECONDS
  shift 2
  printf '\n== %s\n' "$name"
  nice -n 5 timeout --foreground --kill-after=10 "$seconds" "$@" </dev/null
  echo "$? $name" >>"$scratch/side.results"
  printf '(%d s)\n' $((SECONDS - started))
}

# in_background FUNCTION: runs its `side` checks beside the steps that follow.
in_background() {
  (set +m && "$1") >"$scratch/side.log" 2>&1 &
  side_group=$!
}

collect_side() {
  local status name
  wait "$side_group" || count 1 'the side steps'
  side_group=''
  cat "$scratch/side.log"
  while read -r status name; do count "$status" "$name"; done <"$scratch/side.results"
}

summary() {
  printf '\n'
  for name in ${failures[@]+"${failures[@]}"}; do printf 'failed: %s\n' "$name"; done
  printf '%d passed, %d failed\n' "$passed" "$failed"
  [ "$failed" -eq 0 ]
}

stop_if_failed() { [ "$failed" = 0 ] || { summary; exit 1; }; }

install() {
  step 'npm ci' 900 npm ci --no-progress
  stop_if_failed
}

newest_node=26.10.0
# Installs it in $scratch/node.
install_newest_node() {
  step "Node $newest_node" 600 micromamba create -qy --prefix "$scratch/node" --override-channels --channel conda-forge "nodejs=$newest_node"
}

can_install_packages() { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; }

# hbase_classes [-v]: prints the classes of HBase's tests that need a quiet machine, or with -v all others.
hbase_classes() {
  grep -vE '^#|^$' test/interop/hbase-suite/classes.txt | grep "$@" -E 'TestJoinedScanners$|Test(Raw)?AsyncTableScan$'
}
