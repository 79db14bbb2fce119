#!/bin/bash
# files.sh: makes the downloads of a release in dist/release. .goreleaser.yaml says what is in them.
# A tag v1.2.3 on the commit is the version. Without a tag it makes a snapshot.
# Needs bsdtar, which opens the packages for Debian and Fedora.
# Environment: GORELEASER is an installed goreleaser. Without it, the script builds one, which is slow the first time.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names
goreleaser=v2.17.0 cyclonedx=v1.10.0 # versions
command -v bsdtar >/dev/null || { echo 'files.sh needs bsdtar; on Debian and Ubuntu, install libarchive-tools' >&2; exit 1; }
changed=$(git status --porcelain)
test -z "$changed" || { printf 'a release contains only committed files; commit or remove these:\n%s\n' "$changed" >&2; exit 1; }
tag=$(tools/release/tag.sh)
export PATH=$PWD/bin:$PATH CGO_ENABLED=0
flags=(-trimpath -gcflags=all=-dwarf=false) # so that the tools share compiled packages with the program
# goreleaser reads no commit in a clone without a remote. It asks for the address only, and connects to nothing.
test -n "$(git remote)" || export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=remote.origin.url GIT_CONFIG_VALUE_0="https://github.com/$repository"
test -n "${GORELEASER-}" || GOBIN=$PWD/bin go install "${flags[@]}" "github.com/goreleaser/goreleaser/v2@$goreleaser"
GOBIN=$PWD/bin go install "${flags[@]}" "github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@$cyclonedx"

rm -rf dist/build dist/release; mkdir -p dist/release
tools/release/licenses.sh collect >dist/third-party-licenses.txt
sed "s|PAGES|https://github.com/$repository/blob/${tag:-$(git rev-parse HEAD)}|" tools/release/archive-readme.md >dist/README.md
sed "s|github.com/oncelog/oncelog|github.com/$repository|" .goreleaser.yaml >dist/goreleaser.yaml
"${GORELEASER:-goreleaser}" release --timeout 6h --config dist/goreleaser.yaml "$(test -n "$tag" && echo --skip=publish || echo --snapshot)"
mv dist/build/{oncelog_*,checksums.txt,homebrew/oncelog.rb,scoop/oncelog.json} dist/release
for file in dist/release/*.deb; do bsdtar -xOf "$file" 'data.tar*' | bsdtar -cf "dist/build/${file##*/}.tar" @-; done
for file in dist/release/*.rpm; do bsdtar -cf "dist/build/${file##*/}.tar" "@$file"; done
tools/release/licenses.sh check dist/release/*.{tar.gz,zip} dist/build/*.{deb,rpm}.tar
ls -l dist/release
