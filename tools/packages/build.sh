#!/bin/bash
# build.sh [pypi] [npm] [maven]: builds the packages with the program inside into dist/packages, and proves each one: in an empty folder, it does
# what docs/testing.md says, runs the command that the package brings, and checks that the broker ends when the test runner is killed.
# Environment: VERSION is that of the packages; by default it is the commit's tag. BINARIES is a folder with programs that are already built, such as
# linux-amd64/oncelog; by default, the one for this machine is built.
# Needs go and, for the package, python3, node and npm, or javac and mvn. It asks the registries only for tools and clients.
set -euo pipefail
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
export page=$root/docs/testing.md works=$root/tools/release/works.sh examples=$root/examples/testing
set -a
. "$root/tools/release/names"
set +a
tag=$("$root/tools/release/tag.sh")
export VERSION=${VERSION:-${tag#v}}
export VERSION=${VERSION:-0.0.0-dev} CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-packages

# snippet LANGUAGE TITLE: the first example in that language below that title of the page.
snippet() { awk -v title="## $2" -v begin="\`\`\`$1" '/^## / {below = $0 == title} /^```$/ {if (inside) exit} inside; below && $0 == begin {inside = 1}' "$page"; }

# follow LANGUAGE TITLE SERVICE: does what the page says below the title: saves the example under the name that it gives, beside the
# service and the fixture, and runs the commands.
follow() {
  local file
  cp "$examples/$3" "$examples/shop.jsonl" .
  file=$(awk -v title="## $2" '/^## / {below = $0 == title} below && /^Save/ {print}' "$page" | cut -d '`' -f 2)
  snippet "$1" "$2" >"$file"
  snippet sh "$2" >commands.sh
  sh -eux commands.sh
}

# killed COMMAND...: runs a test that writes the process id of its broker into the file $PID_FILE and then waits. It kills the
# command and the process that started the broker, if that is another, and waits until the broker is gone.
killed() {
  export PID_FILE=$scratch/pid
  rm -f "$PID_FILE"
  "$@" >"$scratch/killed.log" 2>&1 &
  local runner=$! broker deadline
  until test -s "$PID_FILE"; do # on a busy machine, Maven takes minutes
    if gone "$runner"; then
      echo "the test ended before it had started its broker:" >&2
      tail -20 "$scratch/killed.log" >&2
      return 1
    fi
    sleep 0.05
  done
  broker=$(cat "$PID_FILE")
  kill -KILL "$(ps -o ppid= -p "$broker" | tr -d ' ')" "$runner" 2>/dev/null || true # the first may end the second
  wait "$runner" 2>/dev/null || true
  deadline=$((SECONDS + 300))
  until gone "$broker"; do
    if test $SECONDS -gt $deadline; then
      echo "broker $broker still runs five minutes after its test runner was killed" >&2
      kill -KILL "$broker"
      return 1
    fi
    sleep 0.05
  done
}
gone() { ! kill -0 "$1" 2>/dev/null; }
export -f snippet follow killed gone

if test -z "${BINARIES-}"; then
  export BINARIES=$root/dist/packages/binaries
  rm -rf "$BINARIES"
  CGO_ENABLED=0 go -C "$root" build -buildvcs=true -trimpath -ldflags="-s -w -X main.version=$VERSION" \
    -o "$BINARIES/$(go env GOOS)-$(go env GOARCH)/" ./cmd/oncelog
fi
installs=()
for package; do
  scratch=$(mktemp -d)
  export scratch
  trap 'rm -rf "$scratch"' EXIT
  export DIST=$root/dist/packages/$package
  rm -rf "$DIST"
  mkdir -p "$DIST"
  "$package/build.sh"
  installs+=("$(cat "$scratch/install")")
  rm -rf "$scratch"
  echo "ok   $package"
done
printf '\nTo install them elsewhere on this machine:\n'
printf '  %s\n' "${installs[@]}"
