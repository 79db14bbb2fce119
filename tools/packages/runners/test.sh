#!/bin/bash
# test.sh PACKAGE: runs the rows of table.txt for one package. Its test.sh calls this in a project that has the package and the runners.
set -euo pipefail
: "${scratch:?}" # ../test.sh sets it
here=$(cd "$(dirname "$0")" && pwd)
export NO_COLOR=1 TEARDOWNS=$scratch/teardowns

tests=8
failing='fails_by_itself fails_with_a_rule_of_its_setup fails_with_a_rule_that_only_its_teardown_meets'
# Each runner begins the line about a failed test with one of these.
failure='^ *(not ok|✖|●|FAIL|ERROR|[0-9]+\)|\[ERROR\]) *'

# judges COMMAND...: runs the tests. Each teardown adds a line to $TEARDOWNS once the broker has stored its record and that of the setup.
judges() {
  local failed
  : >"$TEARDOWNS"
  fails 'topic=orders.*never happened' "$@" || return
  failed=$(grep -E "$failure" "$scratch/failed.log" | grep -Eo '(fails|passes)_[a-z_]+' | LC_ALL=C sort -u | xargs)
  if test "$failed" != "$failing" || test "$(wc -l <"$TEARDOWNS")" -ne "$tests" || ! grep -q 'on purpose' "$scratch/failed.log"; then
    cat "$scratch/failed.log" >&2
    echo "$*: $(wc -l <"$TEARDOWNS") of $tests teardowns have passed, and these tests have failed: $failed" >&2
    return 1
  fi
}

# gives RESULT COMMAND...: runs a row.
gives() { if test "$1" = judges; then judges "${@:2}"; else fails "$@"; fi; }

if test "$1" = maven; then
  . "$here/../maven/common.sh"
else
  cp -R "$here/$1" runners
  trap 'cd .. && rm -rf runners' EXIT
  cd runners
fi
status=0
while IFS='|' read -r package when result command; do
  test "${package// /}" = "$1" || continue
  test "${when// /}" = always || test -n "${ALL-}" || continue
  read -r result <<<"$result"
  read -ra words <<<"$command"
  if gives "$result" "${words[@]}" </dev/null; then echo "ok  $command"; else status=1; fi
done <"$here/table.txt"
test "$status" = 0
