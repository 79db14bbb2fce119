#!/bin/bash
# run.sh [--schemas N] [--seed N]: compares the Protobuf code of the schema registry with Google's protoc and Google's library for Python.
# Needs go and python3. compare.py has the method.
set -euo pipefail
cd "$(dirname "$0")/../.."
packages="protobuf==7.37.1 grpcio-tools==1.86.1" # the second one has protoc
cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/protobuf
stamp="$(python3 -V) $packages"
if [ "$(cat "$cache/installed" 2>/dev/null)" != "$stamp" ]; then
  python3 -m venv --clear "$cache"
  # shellcheck disable=SC2086 # several words
  "$cache/bin/pip" install --quiet --disable-pip-version-check $packages
  echo "$stamp" >"$cache/installed"
fi
go build -o "$cache/convert" ./internal/schema/protobuf/internal/convert
PYTHONDONTWRITEBYTECODE=1 exec "$cache/bin/python" tools/protobuf/compare.py "$cache/convert" "$@"
