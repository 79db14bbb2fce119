#!/bin/bash
# run.sh [FLAG...]: has oncelog try judge the programs of examples/patterns, and writes their part of docs/results/frameworks.md.
# The flags are those of main.go.
# run.sh test [FLAG...]: runs the tests, which need no PostgreSQL and no Redis. The flags are those of go test.
# Needs bin/oncelog (make build) or another one in ONCELOG, go and python3. The Python packages go into a cache outside of the repository.
set -euo pipefail
cd "$(dirname "$0")"
oncelog=${ONCELOG:-$PWD/../../bin/oncelog}
requirements=../../examples/patterns/requirements.txt
venv=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/patterns
stamp=$(python3 -V && cat $requirements)
if [ "$(cat "$venv/installed" 2>/dev/null)" != "$stamp" ]; then
  echo "patterns: fetching $(xargs <$requirements)"
  python3 -m venv --clear "$venv"
  "$venv/bin/pip" install -q --disable-pip-version-check -r $requirements
  echo "$stamp" >"$venv/installed"
fi
export PATH=$venv/bin:$PATH PYTHONDONTWRITEBYTECODE=1
if [ "${1:-}" = test ]; then
  exec go test -count=1 -parallel 3 -timeout 30m -v . -oncelog "$oncelog" "${@:2}"
fi

for dir in /usr/lib/postgresql/*/bin; do PATH=$dir:$PATH; done # Debian's are not in the PATH
for program in initdb postgres psql redis-server redis-cli; do
  command -v $program >/dev/null || { echo "$program is missing: apt-get install postgresql redis-server" >&2; exit 1; }
done
exec go run . -root ../.. -oncelog "$oncelog" "$@"
