#!/bin/bash
# run.sh: the pages that oncelog writes and serves, opened in a headless Chromium and judged. Needs bin/oncelog (make build). Pictures: out/pages.
# Root gets Debian's headless shell, which needs half the time of a whole Chromium. Without any, or without the modules that drive it, a line says why nothing was opened.
# axe-core, which judges whether everybody can use them, comes from npm into a cache outside of the repository.
set -euo pipefail
cd "$(dirname "$0")"
axe=4.14.1 # axe-core's version
skip() { echo "pages: SKIPPED, no page was opened: $*"; exit 0; }
found() { local name; for name in chromium-headless-shell chromium chromium-browser google-chrome; do ! type -P "$name" >/dev/null || return 0; done; return 1; }
apt() { DEBIAN_FRONTEND=noninteractive timeout 180 apt-get -q -y -o Acquire::Retries=0 -o Acquire::http::Timeout=15 "$@"; }
log=$(mktemp); trap 'rm -f "$log"' EXIT
if ! type -P chromium-headless-shell >/dev/null && test "$(id -u)" = 0 && type -P apt-get >/dev/null; then
  echo "pages: installing chromium-headless-shell"
  { apt install --no-install-recommends chromium-headless-shell || { apt update && apt install --no-install-recommends chromium-headless-shell; }; } >"$log" 2>&1 ||
    echo "pages: chromium-headless-shell cannot be installed: $(tail -1 "$log")"
fi
found || skip "no Chromium is installed (apt-get install chromium-headless-shell)"
timeout 120 go mod download >"$log" 2>&1 || skip "the modules of tools/pages cannot be fetched: $(tail -1 "$log")"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/axe-core-$axe
if ! test -f "$cache/node_modules/axe-core/axe.min.js"; then
  echo "pages: fetching axe-core $axe"
  mkdir -p "${cache%/*}"
  new=$(mktemp -d "$cache.XXXXXX") # what npm has not finished must not be taken for the whole by the next run
  if timeout 120 npm install --prefix "$new" --no-save --ignore-scripts --no-audit --no-fund "axe-core@$axe" >"$log" 2>&1; then
    rm -rf "$cache"
    mv "$new" "$cache"
  else
    echo "pages: what axe-core would find stays unknown, it cannot be fetched: $(tail -1 "$log")"
    rm -rf "$new"
  fi
fi
AXE=$cache/node_modules/axe-core/axe.min.js
test -f "$AXE" || AXE=
export AXE
go vet ./...
CHROMIUM=must go test -count=1 -parallel 4 -timeout 30m ./... # pages mostly wait for brokers
