# Sourced by steps.sh: keeps each step's last pass in passes.txt, as "STEP HASH SECONDS".
PASSES=.ci/passes.txt

# inputs_of STEP: prints the paths that inputs.txt gives a step, or `.` if no line names it.
inputs_of() {
  awk -F: -v step="$1" '
    function collect(name, words, count, i) {
      count = split(paths[name], words, " ")
      for (i = 1; i <= count; i++) if (words[i] ~ /^@/) collect(words[i]); else print words[i]
    }
    !/^#/ { for (i = split($1, names, " "); i > 0; i--) paths[names[i]] = paths[names[i]] $2 }
    END { if (step in paths) collect(step); else print "." }' .ci/inputs.txt
}

# hash_of STEP: prints a hash of the step's files and commands, Node's major version and the
# variables that change a suite. Fails if one of the files has uncommitted changes.
hash_of() {
  local paths changes files
  mapfile -t paths < <(inputs_of "$1")
  paths+=(":!$PASSES")
  changes=$(git --no-optional-locks status --porcelain --untracked-files=all -- "${paths[@]}" 2>/dev/null) || return 1
  files=$(git ls-files --stage -- "${paths[@]}") || return 1
  [ -z "$changes" ] && [ -n "$files" ] || return 1
  {
    echo "$files"
    commands_of "$1"
    node --version | cut -d. -f1
    env | grep -E '^(CELLAR_|(HBASE|FLINK)_VERSION=|HBASE_LINE=)' | LC_ALL=C sort
  } | git hash-object --stdin
}

# record STEP HASH SECONDS: replaces the step's line. Steps in the background record too.
record() {
  until mkdir "$scratch/recording" 2>/dev/null; do sleep 0.1; done
  { grep -sv "^$1 " $PASSES; echo "$*"; } | LC_ALL=C sort >"$scratch/recording/passes"
  mv "$scratch/recording/passes" $PASSES
  rmdir "$scratch/recording"
}

# remembered STEP COMMAND…: runs the command, unless the step's last pass had the same hash.
# Records a pass only if the files were committed and the same before and after the command.
remembered() {
  local hash result started=$SECONDS
  hash=$(hash_of "$1")
  if [ -n "$hash" ] && grep -qs "^$1 $hash " $PASSES; then
    printf '\n== %s: skipped, because it has passed on the same inputs\n' "$1"
    result=skipped
  elif ! "${@:2}"; then
    result='not passed'
  elif [ -n "$hash" ] && [ "$hash" = "$(hash_of "$1")" ]; then
    result=passed
    record "$1" "$hash" $((SECONDS - started))
  else
    result='passed, not recorded'
  fi
  table_row "$1" "$result" "${hash:--}" $((SECONDS - started)) >>"$scratch/table"
}

table_row() { printf '%-16s %-21s %-9.8s %s\n' "$@"; }

# Prints a row for each call of `remembered`, and the whole time.
print_passes() {
  printf '\n'
  if [ -f "$scratch/table" ]; then table_row step result inputs seconds && cat "$scratch/table"; fi
  printf 'in all %d min %d s\n' $((SECONDS / 60)) $((SECONDS % 60))
}
