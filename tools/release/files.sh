#!/bin/bash
# files.sh: makes the downloads of a release in dist/release. .goreleaser.yaml says what is in them.
# A tag v1.2.3 on the commit is the version. Without a tag it makes a snapshot.
# Environment: GORELEASER is an installed goreleaser. Without it, the script builds one, which is slow the first time.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/../.."
. tools/release/names
goreleaser=v2.17.0 cyclonedx=v1.10.0 # versions
changed=$(git status --porcelain)
test -z "$changed" || { printf 'a release contains only committed files; commit or remove these:\n%s\n' "$changed" >&2; exit 1; }
tag=$(tools/release/tag.sh)
export PATH=$PWD/bin:$PATH CGO_ENABLED=0
# goreleaser reads no commit in a clone without a remote. It asks for the address only, and connects to nothing.
test -n "$(git remote)" || export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=remote.origin.url GIT_CONFIG_VALUE_0="https://github.com/$repository"
test -n "${GORELEASER-}" || GOBIN=$PWD/bin go install "github.com/goreleaser/goreleaser/v2@$goreleaser"
GOBIN=$PWD/bin go install -trimpath "github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@$cyclonedx"

modules() { # those that the programs contain: NAME VERSION FOLDER
  echo "go $(go env GOVERSION GOROOT | paste -sd ' ' -)"
  for os in linux darwin windows; do
    GOOS=$os go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/oncelog
  done | sort -u
}
licenses() { # of the modules; they ask to be passed on with the program
  local name version folder file files
  while read -r name version folder; do
    files=("$folder"/{LICENSE,LICENCE,COPYING,NOTICE}*)
    test ${#files[@]} != 0 || { echo "$name has no license file in $folder" >&2; return 1; }
    for file in "${files[@]}"; do printf '\n===== %s %s: %s\n\n' "$name" "$version" "${file##*/}"; cat "$file"; done
  done
}
rm -rf dist/build dist/release; mkdir -p dist/release
modules | licenses >dist/third-party-licenses.txt
sed "s|PAGES|https://github.com/$repository/blob/${tag:-$(git rev-parse HEAD)}|" tools/release/README.md >dist/README.md
sed "s|github.com/oncelog/oncelog|github.com/$repository|" .goreleaser.yaml >dist/goreleaser.yaml
"${GORELEASER:-goreleaser}" release --timeout 6h --config dist/goreleaser.yaml "$(test -n "$tag" && echo --skip=publish || echo --snapshot)"
mv dist/build/{oncelog_*,checksums.txt,homebrew/oncelog.rb,scoop/oncelog.json} dist/release
ls -l dist/release
