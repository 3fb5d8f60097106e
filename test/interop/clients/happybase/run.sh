#!/bin/sh
# happybase's own tests against the built-in Thrift 1 gateway, in each transport and protocol.
# No Java runs. THRIFT=HOST:PORT tests that gateway instead.
. "$(dirname "$0")/../lib.sh"
python=$(python_with happybase==1.3.0 pytest)
tests=$cache/happybase
if [ ! -d "$tests/happybase-1.3.0/tests" ]; then
  mkdir -p "$tests"
  "$python" -m pip -q download --no-deps --no-binary :all: -d "$tests" happybase==1.3.0 >&2
  tar -xzf "$tests"/happybase-1.3.0.tar.gz -C "$tests"
fi
# The tests call a function that they do not define, and can choose neither port nor protocol.
cat > "$tests/happybase-1.3.0/tests/conftest.py" <<'PYTHON'
import builtins
import os

import happybase.connection
import pytest

builtins.assert_raises = pytest.raises
happybase.connection.DEFAULT_PORT = int(os.environ["PORT"])
protocols = happybase.connection.THRIFT_PROTOCOLS
protocols["binary"] = protocols[os.environ["PROTOCOL"]]
PYTHON
[ -n "${THRIFT:-}" ] || start_server
address=${THRIFT:-$thrift}
cd "$tests/happybase-1.3.0"
for format in ${FORMATS:-buffered/binary framed/binary buffered/compact framed/compact}; do
  printf '%s: ' "$format"
  HAPPYBASE_HOST=${address%:*} PORT=${address##*:} HAPPYBASE_TRANSPORT=${format%/*} PROTOCOL=${format#*/} \
    "$python" -m pytest -q -p no:cacheprovider tests > "$tests/log" || { cat "$tests/log"; exit 1; }
  tail -1 "$tests/log"
done
