#!/bin/sh
# Runs smoke.mjs with Node for Windows under Wine. Installs Debian's Wine if there is none, and
# conda-forge's node.exe unless WINDOWS_NODE names one. Arguments go to Node, such as
# --test-name-pattern=lock.
set -eu
cd "$(dirname "$0")/../../.."

require() {
  command -v "$1" >/dev/null && return
  echo "cannot test under Wine: $1 is missing; $2" >&2
  exit 1
}

if ! command -v wine >/dev/null; then
  require apt-get 'install Wine yourself'
  sudo=
  [ "$(id -u)" = 0 ] || sudo=sudo
  $sudo apt-get update -qq
  $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends \
    wine wine64 >/dev/null
fi

scratch=$(mktemp -d)
# Without the overrides, a new prefix would download Mono and Gecko.
export WINEPREFIX="$scratch/prefix" WINEDLLOVERRIDES=mscoree,mshtml= WINEDEBUG=-all
unset DISPLAY WAYLAND_DISPLAY
finish() {
  # Ends the processes of this prefix only.
  wineserver -k 2>/dev/null && wineserver -w
  rm -rf "$scratch"
}
trap 'finish || true' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

if [ -z "${WINDOWS_NODE:-}" ]; then
  require micromamba 'install it, or set WINDOWS_NODE to the path of a node.exe'
  micromamba create --yes --quiet --prefix "$scratch/node" --platform win-64 \
    --override-channels --channel conda-forge nodejs=26.10.0
  WINDOWS_NODE=$scratch/node/node.exe
fi

wine winecfg -v win10
# Under Wine, Node cannot use a Unix pipe as a standard stream, so it writes to a file.
: >"$scratch/output"
wine "$WINDOWS_NODE" --test-reporter=spec "$@" test/interop/windows/smoke.mjs \
  </dev/null >"$scratch/output" 2>&1 &
node=$!
tail -n +1 -f --pid="$node" "$scratch/output" &
status=0
wait "$node" || status=$?
wait
exit "$status"
