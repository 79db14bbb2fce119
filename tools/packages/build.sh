#!/bin/bash
# build.sh [pypi] [npm] [maven]: builds the packages with the program inside into dist/packages, and prints how to install them.
# It opens each package, and fails if a license is missing.
# Environment: VERSION is that of the packages; by default it is the commit's tag. BINARIES is a folder with programs that are already built, such as
# linux-amd64/oncelog; by default, the one for this machine is built.
# Needs go and, for the package, python3, node and npm, or javac and mvn. It asks the registries only for tools.
set -euo pipefail
. "$(dirname "$0")/settings.sh"

if test -z "${BINARIES-}"; then
  export BINARIES=$root/dist/packages/binaries
  rm -rf "$BINARIES"
  CGO_ENABLED=0 go -C "$root" build -buildvcs=true -trimpath -gcflags=all=-dwarf=false \
    -ldflags="-s -w -X github.com/oncelog/oncelog/cmd/oncelog/internal/cli.Version=$VERSION" \
    -o "$BINARIES/$(go env GOOS)-$(go env GOARCH)/" ./cmd/oncelog
fi
export LICENSES=$root/dist/packages/third-party-licenses.txt
mkdir -p "$root/dist/packages"
"$root/tools/release/licenses.sh" collect >"$LICENSES"
installs=()
for package; do
  test "$package" != go || continue # Go builds its package from the source
  scratch=$(mktemp -d)
  export scratch
  trap 'rm -rf "$scratch"' EXIT
  export DIST=$root/dist/packages/$package
  rm -rf "$DIST"
  mkdir -p "$DIST"
  "$package/build.sh"
  find "$DIST" \( -name '*.whl' -o -name '*.tgz' -o -name '*.jar' \) -print0 | xargs -0 "$root/tools/release/licenses.sh" check
  installs+=("$(cat "$scratch/install")")
  rm -rf "$scratch"
  echo "built $package"
done
printf '\nTo install them elsewhere on this machine:\n'
printf '  %s\n' "${installs[@]}"
