#!/bin/bash
# docs.sh v1.2.3: puts this version into docs/testing.md, and removes what it and docs/install.md say about the time before the first release.
set -euo pipefail
cd "$(dirname "$0")/../../docs"
sed -i.old -e '/# until the first release/{N;d;}' -e "s|<version>.*</version>|<version>${1#v}</version>|" testing.md
sed -i.old '/docs.sh removes this line/{N;d;}' install.md testing.md
rm testing.md.old install.md.old
