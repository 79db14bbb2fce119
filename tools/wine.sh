#!/bin/bash
# wine.sh [FLAGS OF GO TEST]: builds the program for Windows, and runs the tests of docs/reference/platforms.md under Wine. It downloads nothing.
# Wine keeps its files in bin/wine. Environment: GO.
set -euo pipefail
cd "$(dirname "$0")/.."
for program in wine wineboot wineserver x86_64-w64-mingw32-as x86_64-w64-mingw32-ld; do
  if ! command -v "$program" >/dev/null; then
    echo "$program is not installed. On Debian or Ubuntu, run: sudo apt-get install wine wine64 binutils-mingw-w64-x86-64" >&2
    exit 1
  fi
done

work=$PWD/bin/wine
export WINEPREFIX=$work/prefix WINEARCH=win64 WINEDEBUG=-all
export WINEDLLOVERRIDES='mscoree=;mshtml=;winemenubuilder.exe=' # or Wine would download Mono and Gecko, and add menu entries
unset DISPLAY WAYLAND_DISPLAY
mkdir -p "$WINEPREFIX"
trap 'wineserver -k || true' EXIT # it ends the programs of this prefix only, and fails if there are none
wineserver -p300
# Wine's own processes start here. If a test started them, they would keep its output open.
timeout 300 wineboot --init >"$work/boot.log" 2>&1 </dev/null || { cat "$work/boot.log" >&2; exit 1; }

# Go's runtime takes its random numbers from a library that Wine 8 lacks. This one forwards to an older call.
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if ! test -e "$library"; then
  printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$work/random.def"
  x86_64-w64-mingw32-as /dev/null -o "$work/empty.o"
  x86_64-w64-mingw32-ld --shared -e 0 "$work/empty.o" "$work/random.def" -o "$library"
fi

# Wine 8 also lacks the call with which os.RemoveAll deletes. This file selects Go's fallback. It is added to a package that the
# program and its test contain.
cat >"$work/delete.go.txt" <<'END'
package procgroup

import _ "unsafe"

//go:linkname oldDelete internal/syscall/windows.TestDeleteatFallback
var oldDelete bool

func init() { oldDelete = true }
END
printf '{"Replace": {"%s": "%s"}}\n' "$PWD/internal/procgroup/wine.go" "$work/delete.go.txt" >"$work/overlay.json"

export GOOS=windows GOARCH=amd64 CGO_ENABLED=0
flags=(-trimpath -overlay "$work/overlay.json" '-ldflags=-s -w -checklinkname=0')
"${GO:-go}" build "${flags[@]}" -buildvcs=false -o "$work/oncelog.exe" ./cmd/oncelog
ONCELOG_PROGRAM=Z:$work/oncelog.exe "${GO:-go}" test "${flags[@]}" -exec wine -vet=off -count=1 -p 1 -timeout 10m "$@" \
  ./internal/procgroup ./internal/oserr ./cmd/oncelog/e2e/platformtest
