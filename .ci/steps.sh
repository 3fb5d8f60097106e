# Sourced by .ci/run, .ci/full and .ci/search: runs the steps of commands.txt, and counts their checks.
set -u -o pipefail
set -m # Every step is a process group of its own, so that nothing it started outlives it.
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 2
export CI=true NO_COLOR=1 npm_config_fund=false npm_config_audit=false npm_config_update_notifier=false
. .ci/passes.sh
. .ci/tools.sh

group=''
side=''
scratch=$(mktemp -d)
# A line for each check: the numbers of passes and failures, and its name.
: >"$scratch/counts"

end_group() {
  [ -n "$group" ] && kill -KILL -- "-$group" 2>/dev/null
  group=''
}
finish() {
  end_group
  [ -n "$side" ] && kill "$side" 2>/dev/null && wait "$side"
  rm -rf "$scratch"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

# run SECONDS COMMAND…: no standard input, killed with all its children when the time is up.
run() {
  local started=$SECONDS status
  timeout --kill-after=10 "$@" </dev/null &
  group=$!
  wait "$group"
  status=$?
  printf '(%d s)\n' $((SECONDS - started))
  end_group
  return "$status"
}

# count PASSED FAILED NAME: fails if a check has failed.
count() { echo "$*" >>"$scratch/counts" && [ "$2" = 0 ]; }

# step NAME SECONDS COMMAND…: one check.
step() {
  printf '\n== %s\n' "$1"
  if run "${@:2}"; then count 1 0 "$1"; else count 0 1 "$1"; fi
}

# tests NAME SECONDS COMMAND…: a vitest run, counted test by test. A file that does not load, or an error
# outside any test, counts as one failure.
tests() {
  local report=$scratch/$1.json counts
  printf '\n== %s\n' "$1"
  rm -f "$report"
  run "${@:2}" --reporter=default --reporter=json --outputFile.json="$report"
  counts=$(node .ci/count-tests.mjs "$report" $?) || counts='0 1'
  count "${counts% *}" "${counts#* }" "$1"
}

# commands_of STEP: prints its lines of commands.txt, without the name.
commands_of() { sed -n "s/^$1: *//p" .ci/commands.txt; }

# try_step STEP: fails unless the step has commands, and all their checks pass.
try_step() {
  local lines line status=0
  mapfile -t lines < <(commands_of "$1")
  [ "${#lines[@]}" -gt 0 ] || count 0 1 "$1: no such step" || return
  has_tools "$1" || count 0 1 "$1: not run, because it needs $missing" || return
  # The sources may have changed since the last step, and a pass is recorded for the present ones.
  node scripts/build_if_stale.mjs || count 0 1 "$1: build" || return
  for line in "${lines[@]}"; do eval "${line%% *} $1 ${line#* }" || status=1; done
  return "$status"
}

# run_steps STEP…: runs those that have no pass for their present inputs.
run_steps() {
  local name
  for name; do remembered "$name" try_step "$name"; done
}

# beside STEP…: starts `run_steps` in the background, at a lower priority. `collect` waits for it.
beside() {
  (
    set +m # Job control would take the terminal. `timeout` makes a process group by itself.
    trap 'end_group; exit 143' TERM
    renice -n 5 "$BASHPID" >/dev/null
    run_steps "$@"
  ) >"$scratch/side.log" 2>&1 &
  side=$!
}

collect() {
  wait "$side" || count 0 1 'the steps in the background'
  side=''
  cat "$scratch/side.log"
}

# Prints the table of steps, the failures and the counts. Fails if a check has failed.
summary() {
  print_passes
  awk '$2 > 0 { name = $0; sub(/^[0-9]+ [0-9]+ /, "", name); print "failed: " name }
    { passed += $1; failed += $2 }
    END { print passed + 0 " passed, " failed + 0 " failed"; exit failed > 0 }' "$scratch/counts"
}

stop() { summary; exit 1; }

install() { step 'npm ci' 900 npm ci --no-progress || stop; }

# hbase_classes [-v]: prints the classes of HBase's tests that need a quiet machine, or with -v all others.
hbase_classes() {
  grep -vE '^#|^$' test/interop/hbase-suite/classes.txt | grep "$@" -E 'TestJoinedScanners$|Test(Raw)?AsyncTableScan$'
}
