#!/bin/bash
# notes.sh: prints the notes of a release: what has changed for users since the last release. These are the subjects of the commits that change
# what is published, without their prefix. So a subject must say what a user notices.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names
tag=$(tools/release/tag.sh)
before=$(git describe --tags --abbrev=0 --match 'v*' --exclude '*-*' HEAD^ 2>/dev/null || true)
pages=https://github.com/$repository/blob/${tag:-$(git rev-parse HEAD)}
echo "[How to install it]($pages/docs/install.md)"
if test -z "$before"; then
  printf '\nThis is the first release. [What oncelog is for](%s/README.md)\n' "$pages"
  exit
fi
git log --no-merges --reverse --format=%s "$before..HEAD" -- cmd broker log replication txn protocol internal conformance tools/packages tools/image action.yml \
  ':!*_test.go' ':!*/testdata/*' | awk '
  BEGIN {
    split("oncelog try|The web page and the demos|The broker and its commands|Packages and the image", titles, "|")
  }
  {
    prefix = match($0, /^[a-z, ]+: /) ? substr($0, 1, RLENGTH - 2) : ""
    text = substr($0, RLENGTH > 0 ? RLENGTH + 1 : 1)
    part = 3
    if (prefix ~ /^try/) part = 1
    if (prefix ~ /^(console|pages?|playground|demos?|course)/) part = 2
    if (prefix ~ /^(packages|image|action|release)/) part = 4
    changes[part] = changes[part] "- " toupper(substr(text, 1, 1)) substr(text, 2) "\n"
  }
  END {
    for (part = 1; part <= 4; part++) if (changes[part]) printf "\n## %s\n\n%s", titles[part], changes[part]
  }'
