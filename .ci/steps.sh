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
  local name=$1 seconds=$2 started=$SECONDS status
  shift 2
  printf '\n== %s\n' "$name"
  nice -n 5 timeout --foreground --kill-after=10 "$seconds" "$@" </dev/null
  status=$?
  echo "$status $name" >>"$scratch/side.results"
  printf '(%d s)\n' $((SECONDS - started))
  return "$status"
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

# inputs_of STEP [GROUP]: prints the paths that .ci/inputs.txt gives a step and its group.
inputs_of() {
  awk -F: -v step=" $1 " -v group=" ${2:-$1} " '
    /^#/ { next }
    index(" " $1 " ", step) { isNamed = 1; print $2; next }
    index(" " $1 " ", group) { print $2 }
    END { if (!isNamed) print "." }' .ci/inputs.txt
}

# trees_of PATH…: prints a hash of the paths' git trees, Node's version and the CELLAR_ variables.
# Fails if a path has uncommitted changes.
trees_of() {
  local changes files
  changes=$(git status --porcelain --untracked-files=all -- "$@" 2>/dev/null) || return 1
  files=$(git ls-tree -r HEAD -- "$@" 2>/dev/null) || return 1
  [ -z "$changes" ] && [ -n "$files" ] || return 1
  { echo "$files"; node --version; env | grep ^CELLAR_ | sort; } | git hash-object --stdin
}

# remembered STEP PATHS COMMAND…: runs the command, unless its last pass was on the same trees.
# Records a pass only if the paths were committed and the same before and after the command.
# shellcheck disable=SC2086 # One argument a path.
remembered() {
  local key=$1 paths=$2 record=build/passes/$1 trees commit='' last='' result started=$SECONDS
  shift 2
  trees=$(trees_of $paths)
  [ ! -f "$record" ] || read -r commit last <"$record"
  if [ -n "$trees" ] && [ "$trees" = "$last" ]; then
    printf '\n== %s: skipped, unchanged since it passed at %.8s\n' "$key" "$commit"
    result=skipped
  elif ! "$@"; then
    result='not passed' commit=- trees=''
  elif [ -n "$trees" ] && [ "$trees" = "$(trees_of $paths)" ]; then
    result=passed commit=$(git rev-parse HEAD)
    mkdir -p build/passes && echo "$commit $trees" >"$record"
  else
    result='passed, not recorded' commit=- trees=''
  fi
  table_row "$key" "$result" "$commit" "${trees:--}" $((SECONDS - started)) >>"$scratch/passes"
}

table_row() { printf '%-16s %-21s %-9.8s %-9.8s %s\n' "$@"; }

# Prints a row for each call of `remembered`.
print_passes() {
  printf '\n'
  table_row step result commit inputs seconds
  cat "$scratch/passes"
  printf 'in all %d minutes\n' $((SECONDS / 60))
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

can_install_packages() { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; }

# Installs the JDK that test/support/java17.sh selects.
install_java17() {
  if can_install_packages && [ -z "${JAVA_17_HOME:-}" ] && ! dpkg -s openjdk-17-jdk-headless >/dev/null 2>&1; then
    step 'Java 17' 600 sh -c 'apt-get update -qq && apt-get install -y -qq openjdk-17-jdk-headless'
  fi
}

# hbase_classes [-v]: prints the classes of HBase's tests that need a quiet machine, or with -v all others.
hbase_classes() {
  grep -vE '^#|^$' test/interop/hbase-suite/classes.txt | grep "$@" -E 'TestJoinedScanners$|Test(Raw)?AsyncTableScan$'
}
