#!/bin/bash
# make.sh PART...: makes these parts of a release in dist: files, module, packages, site or image. It tries each program where it has been installed.
# It publishes nothing: .github/workflows/release.yml does that with what this has made.
# A tag v1.2.3 on the commit is the version. Without a tag, it makes a snapshot.
# Needs go. The files also need bsdtar; the packages need python3, npm, javac and mvn; the image needs docker and apt-get.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names

# files also keeps the programs in dist/programs/linux-amd64 and so on, so that the packages and the image have the same ones.
files() {
  local program target folder
  tools/release/files.sh
  rm -rf dist/programs
  for program in dist/build/program_*/oncelog*; do # such as program_linux_amd64_v1/oncelog
    target=$(cut -d _ -f 2,3 <<<"$program" | tr _ -)
    mkdir -p "dist/programs/$target"
    cp "$program" "dist/programs/$target"
  done
  export BINARIES=$PWD/dist/programs
  folder=$(mktemp -d)
  tar -xzf dist/release/oncelog_*_"$(go env GOOS)_$(go env GOARCH)".tar.gz -C "$folder"
  PATH=$folder:$PATH tools/release/works.sh
  rm -rf "$folder"
}

# module installs the program as users of Go do, with a clone in the place of GitHub.
# With the flags of make build, Go does not compile the dependencies again.
module() {
  local folder
  folder=$(mktemp -d)
  git clone -q --bare . "$folder/clone"
  GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$folder/clone.insteadOf" GIT_CONFIG_VALUE_0=https://github.com/oncelog/oncelog \
    GOPRIVATE=github.com/oncelog/oncelog GOBIN=$folder/bin CGO_ENABLED=0 \
    go install -trimpath -gcflags=all=-dwarf=false "github.com/oncelog/oncelog/cmd/oncelog@$(git rev-parse HEAD)"
  PATH=$folder/bin:$PATH tools/release/works.sh
  rm -rf "$folder"
}

packages() { ALL=1 tools/packages/test.sh pypi npm maven; }

site() {
  make site
  cp LICENSE dist/site/LICENSE.txt
  tools/release/licenses.sh collect -playground >dist/site/third-party-licenses.txt
}

image() {
  local tag version
  tag=$(tools/release/tag.sh)
  version=${tag#v}
  tools/image/build.sh "${version:=snapshot}"
  docker run --rm "$image" bash -c "$(cat tools/release/works.sh)"
  docker save -o dist/image.tar "$image:$version-amd64" "$image:$version-arm64"
}

for part; do
  case $part in
    files | module | packages | site) ;;
    image) docker version >/dev/null || { echo 'Docker must run for the image. Without it: make release ONLY="files module packages site"' >&2; exit 1; } ;;
    *) echo "make.sh: $part must be files, module, packages, site or image" >&2; exit 2 ;;
  esac
done
for part; do
  echo "== $part"
  "$part"
done
mkdir -p dist
tools/release/notes.sh >dist/notes.md
