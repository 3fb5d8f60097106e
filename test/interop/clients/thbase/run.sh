#!/bin/sh
# thbase against the built-in Thrift 2 gateway. No Java runs.
. "$(dirname "$0")/../lib.sh"
python=$(python_with thbase==1.3.14)
start_server --table thbase:f
"$python" "$here/thbase/steps.py" "${thrift2##*:}"
