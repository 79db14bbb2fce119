#!/bin/bash
# run.sh [FLAG...]: opens the pages that oncelog writes and serves in a headless Chromium, and checks them. The flags are those of go test.
# Needs bin/oncelog and dist/site (make build site), and npm. Screenshots go to out/pages.
# If root has no Chromium, it installs Debian's headless shell, which needs half the time of a whole Chromium.
# axe-core, which checks accessibility, comes from npm into a cache outside of the repository.
# If ONCELOG_INTERMITTENT names a file, each failed test is repeated once, alone. The names of those that then pass are
# appended to that file. Only .ci/run sets it. Nothing is repeated after a panic, a timeout of the suite, or a failure
# of the test that checks records for loss. out/ci/pages-first-attempt.log keeps the output of a failed first attempt.
set -euo pipefail
cd "$(dirname "$0")"
. ../fetch.sh
axe=4.14.2 # axe-core's version

fail() {
  echo "pages: no page was opened: $*" >&2
  exit 1
}

test -n "$(type -P google-chrome chromium chromium-browser)" ||
  need_program chromium-headless-shell chromium-headless-shell || fail "Chromium is not installed"
retry go mod download || fail "the Go modules of tools/pages cannot be fetched"

cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/axe-core-$axe
export AXE=$cache/node_modules/axe-core/axe.min.js
if ! test -s "$AXE"; then
  echo "pages: fetching axe-core $axe"
  mkdir -p "${cache%/*}"
  new=$(mktemp -d "$cache.XXXXXX") # the next run must not find an unfinished installation
  trap 'rm -rf "$new"' EXIT
  retry npm install --prefix "$new" --no-save --ignore-scripts --no-audit --no-fund --fetch-timeout 60000 "axe-core@$axe" ||
    fail "axe-core cannot be fetched"
  rm -rf "$cache"
  mv "$new" "$cache"
fi

run_tests() { go test -count=1 -vet=off -parallel 4 -timeout 30m ./... "$@"; } # pages mostly wait for brokers

# only_tests_failed LOG reports whether the output of each failed package ends with the line FAIL, which follows its last test.
# That is not so after a build failure, a panic, a timeout, an exit, or a complaint of TestMain.
only_tests_failed() {
  awk '/^FAIL\t/ { packages++; if (last != "FAIL") broken = 1 } { last = $0 } END { exit broken || !packages }' "$1"
}

# repeat_failed LOG [FLAG...] runs each failed test of the log again. It exits unless all of them pass.
repeat_failed() {
  local failed name output
  failed=$(awk '/^--- FAIL: / { print $3 }' "$1")
  if test -z "$failed" || ! only_tests_failed "$1"; then
    echo "pages: no test is repeated, because the run itself has failed"
    exit 1
  fi
  for name in $failed; do
    if test "$name" = TestDemosEndInTheBrowserAsInTheBinary; then
      echo "pages: $name is not repeated, because it checks records for loss"
      exit 1
    fi
    if ! output=$(run_tests "${@:2}" -v -run "^$name\$" 2>&1) || [[ $output != *"--- PASS: $name ("* ]]; then
      printf '%s\n' "$output" "pages: $name did not pass at its second attempt either"
      exit 1
    fi
    echo "pages: $name passed at its second attempt"
    echo "$name" >>"$ONCELOG_INTERMITTENT"
  done
}

go vet ./...
if test -z "${ONCELOG_INTERMITTENT-}"; then
  run_tests "$@"
  exit
fi
first=../../out/ci/pages-first-attempt.log
mkdir -p "${first%/*}"
if run_tests "$@" 2>&1 | tee "$first"; then
  rm "$first"
else
  repeat_failed "$first" "$@"
fi
