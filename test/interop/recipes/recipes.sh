#!/usr/bin/env bash
# Runs the Go recipe of examples/. Needs a build and Go.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p node_modules/.bin
ln -s "$root" node_modules/cellardb
ln -s "$root/dist/cli/main.cjs" node_modules/.bin/cellardb

cp "$root/examples/cellar_test.go" orders_test.go
cat >>orders_test.go <<'GO'

func TestReset(t *testing.T) {
	reset(t)
	if zookeeper == "" {
		t.Fatal("the server gave no ZooKeeper address")
	}
}
GO
go test -count=1 orders_test.go
