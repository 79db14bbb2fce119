#!/bin/bash
# run.sh [FLAG...]: opens the pages that oncelog writes and serves in a headless Chromium, and checks them. The flags are those of go test.
# Needs bin/oncelog and dist/site (make build site), and npm. Screenshots go to out/pages.
# If root has no Chromium, it installs Debian's headless shell, which needs half the time of a whole Chromium.
# axe-core, which checks accessibility, comes from npm into a cache outside of the repository.
set -euo pipefail
cd "$(dirname "$0")"
. ../fetch.sh
axe=4.14.1 # axe-core's version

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

go vet ./...
go test -count=1 -vet=off -parallel 4 -timeout 30m ./... "$@" # pages mostly wait for brokers
