#!/bin/bash
# docs.sh v1.2.3: puts this version and the names of the published packages into the README, the manual and the examples, and removes what
# they say about the time before the first release. For any other name, such as that of a commit or a candidate, it changes nothing.
# shellcheck disable=SC2016 # the backticks are Markdown
set -euo pipefail
[[ $1 =~ ^v[0-9]+\.[0-9]+\.[0-9]+$ ]] || exit 0
version=${1#v}
cd "$(dirname "$0")/../.."
. tools/release/names

# rewrite FILE COMMAND...: passes the file through the command.
rewrite() {
  "${@:2}" <"$1" >"$1.new"
  mv "$1.new" "$1"
}

without_warnings() { sed '/docs.sh removes this line/{N;d;}'; }

guide() {
  without_warnings | sed -e '/^make -C ~\/oncelog packages/d' \
    -e "s|~/oncelog/tools/packages/pypi|$pypi|" -e "s|~/oncelog/dist/packages/npm/\*.tgz|$npm|" \
    -e 's/^Until oncelog is .* at a clone\. //' -e '/^go mod edit .* -replace /d' \
    -e "/<artifactId>oncelog-/{n;s|<version>.*<|<version>$version<|;}"
}

readme() {
  awk -v pypi="$pypi" '
    sub(/^You need Go/, "To build it yourself, you need Go") {
      print "Install it into a virtual environment of Python, or [with npm, Homebrew, Docker or Go](docs/install.md)."
      print "Then start a broker on `localhost:9092`, with a web console on http://localhost:10092. It runs until you press Ctrl-C:"
      print "\n```sh\npip install " pypi "\noncelog dev --faults\n```\n"
      sub(/ \(\[more on installing\][^)]*\)\)/, "")
    }
    /^cd examples\/shipping$/ { next }
    /^Install the plugin/ {
      printf "Save the test as `test_shipping.py` in a new directory, with [`shipping.py`](examples/shipping/shipping.py) beside it. "
    }
    {
      sub(/^This runs a broker on .*/, "This runs the same broker:")
      sub(/lose and duplicate a record:$/, "lose and duplicate a record. If you have installed oncelog, leave out `bin/`:")
      sub(/does not need `make dev`/, "needs no other broker")
      sub(/The broker of `make dev`/, "The broker of `oncelog dev`")
      sub(/\.\/tools\/packages\/pypi/, pypi)
      gsub(/out\/venv/, ".venv")
      print
    }'
}

# packages_first replaces the section "From a release" with the sections of tools/release/install.md,
# and adds pip and npm to their table. The section "From a clone" then comes second.
packages_first() {
  printf '# Install\n\n'
  clone=$(sed -n '/^## From a release/q; /^## From a clone/,$p')
  sed -n '/^## From a release/,$p' tools/release/install.md | sed 's|](\.\./\.\./docs/|](|g' |
    clone=$clone awk -v pypi="$pypi" -v npm="$npm" '
    /^## / && ++section == 2 { print ENVIRON["clone"] "\n" }
    /^\| Homebrew/ {
      print "| pip, with Python 3.15 or later | `pip install " pypi "` |"
      print "| npm | `npm install --save-dev " npm "`; the command is then `npx oncelog` |"
    }
    { print }'
}

# changes names the release below the first heading, because the release notes link that page. The first release has no changes of
# its own: until then, each heading names a commit.
changes() {
  awk -v version="$version" '
    /^## / && ++section == 1 && /^## After v[0-9]/ { print $0 "\n\nThe release v" version " has these changes."; next }
    section == 1 && /^The release v[0-9.]+ has these changes\.$/ { getline; next }
    { print }'
}

# newest_changes_are_released succeeds if the first section of changes.md names a release that has a tag.
newest_changes_are_released() {
  local named
  named=$(awk '/^## / { section++ } section == 1 && /^The release v[0-9.]+ has these changes\.$/ { print $3 }' docs/reference/changes.md)
  test -n "$named" && git rev-parse -q --verify "refs/tags/$named" >/dev/null 2>&1
}

for page in docs/guides/{testing,spring,go}.md; do rewrite "$page" guide; done
rewrite README.md readme
newest_changes_are_released || rewrite docs/reference/changes.md changes
grep -q '^| npm |' docs/install.md || rewrite docs/install.md packages_first
rewrite docs/first-steps.md sed -e 's/^\[Build the program\].* of the clone\./[Install oncelog](install.md)./' \
  -e 's/^`make dev` starts/In a clone, &/'
rewrite docs/concepts/how-it-works.md \
  sed 's|^In a clone, run `make build`.* in both\.|[Install oncelog](../install.md), and open two terminals.|'
rewrite docs/reference/platforms.md sed 's/ \*\*These workflows have not run yet\.\*\*//'
rewrite examples/projects/README.md sed 's/^\[Install the package for Java\].*, and run this/Run this/'
rewrite examples/projects/spring-billing/pom.xml sed "s|<oncelog.version>.*<|<oncelog.version>$version<|"
