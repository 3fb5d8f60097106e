# Sourced by run.sh, to run docs/testing.md. Needs `root`.

# block LANGUAGE N: prints the page's Nth block of that language.
block() {
  awk -v fence='```'"$1" -v n="$2" \
    '/^```$/ { on = 0 } on; $0 == fence && ++seen == n { on = 1 }' "$root/docs/testing.md"
}
