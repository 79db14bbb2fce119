#!/bin/bash
# docs.sh v1.2.3: puts this version and the names of the published packages into the manual, and removes what it says about the time
# before the first release. A release that is named by a commit has no published packages, so it changes nothing.
set -euo pipefail
[[ $1 =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]] || exit 0
cd "$(dirname "$0")/../../docs"
# shellcheck source=tools/release/names
. ../tools/release/names
pages=(guides/testing.md guides/spring.md guides/go.md)
sed -i.old -e '/docs.sh removes this line/{N;d;}' -e '/# until the first release/d' -e '/^make -C ~\/oncelog packages/d' \
  -e "s|~/oncelog/tools/packages/pypi|$pypi|" -e "s|\"git+https:[^\"]*/pypi\"|$pypi|" -e "s|~/oncelog/dist/packages/npm/\*.tgz|$npm|" \
  -e 's/^Until oncelog is .* at a clone\. //' -e '/^go mod edit .* -replace /d' \
  -e "/<artifactId>oncelog-/{n;s|<version>.*<|<version>${1#v}<|;}" "${pages[@]}"
rm "${pages[@]/%/.old}"

rows="| pip | \`pip install $pypi\` |\n| npm | \`npm install --save-dev $npm\` |"
grep -q '^| pip |' install.md && rows=
awk -v rows="$rows" '/docs.sh removes this line/ {getline; next} {print} /^\| Scoop/ && rows {print rows}' install.md >install.md.new
mv install.md.new install.md
