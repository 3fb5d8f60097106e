#!/bin/sh
# Tests the built web console in Chromium: the one that CHROMIUM names, or the one on PATH. If there
# is none, Debian's is installed. Arguments go to vitest. SCREENSHOTS names a folder for pictures.
set -eu
cd "$(dirname "$0")/../../.."

find_chromium() { command -v chromium || command -v chromium-browser || true; }

CHROMIUM=${CHROMIUM:-$(find_chromium)}
if [ -z "$CHROMIUM" ]; then
  if ! command -v apt-get >/dev/null; then
    echo 'cannot test the console: install Chromium, or set CHROMIUM to its path' >&2
    exit 1
  fi
  sudo=
  [ "$(id -u)" = 0 ] || sudo=sudo
  $sudo apt-get update -qq
  $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends \
    chromium fonts-dejavu-core >/dev/null
  CHROMIUM=$(find_chromium)
fi
export CHROMIUM
exec node_modules/.bin/vitest run --config test/interop/console/vitest.config.ts "$@"
