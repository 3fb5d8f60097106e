#!/usr/bin/env bash
# Runs the pytest, JUnit and Go recipes of docs/testing-hbase.md as the page has them.
# Needs a build, Python, Java 17, Maven and Go. Arguments select recipes: python, java, go.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p node_modules/.bin
ln -s "$root" node_modules/cellardb
ln -s "$root/dist/cli/main.cjs" node_modules/.bin/cellardb

# block LANGUAGE N: prints the page's Nth block of that language.
block() {
  awk -v fence='```'"$1" -v n="$2" \
    '/^```$/ { on = 0 } on; $0 == fence && ++seen == n { on = 1 }' "$root/docs/testing-hbase.md"
}

python_recipe() {
  block python 1 >conftest.py
  block python 2 >test_orders.py
  python3 -m venv .venv
  .venv/bin/pip install -q --disable-pip-version-check happybase==1.3.0 pytest==8.3.3
  .venv/bin/pytest -q -p no:cacheprovider
}

java_recipe() {
  local home=$root/test/interop/hbase-suite
  . "$home/common.sh"
  build
  mvn -q -B dependency:copy -DoutputDirectory=. -Dmdep.stripVersion \
    -Dartifact=org.junit.platform:junit-platform-console-standalone:1.14.5
  block java 1 >Cellar.java
  local path="junit-platform-console-standalone.jar:$LIB/*:."
  javac -proc:none -cp "$path" -d . Cellar.java "$root/test/interop/recipes/OrdersTest.java"
  # shellcheck disable=SC2086 # One argument a flag.
  java $OPENS -cp "$path" org.junit.platform.console.ConsoleLauncher execute \
    --select-class OrdersTest --fail-if-no-tests --details summary --disable-banner
}

go_recipe() {
  block go 1 >orders_test.go
  cat >>orders_test.go <<'GO'

func TestReset(t *testing.T) {
	reset(t)
	if zookeeper == "" {
		t.Fatal("the server gave no ZooKeeper address")
	}
}
GO
  go test -count=1 orders_test.go
}

[ $# -gt 0 ] || set -- python java go
for recipe; do "${recipe}_recipe"; done
