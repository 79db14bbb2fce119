#!/bin/bash
# notes.sh: prints the notes of a release, which link the pages of its version.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names
tag=$(tools/release/tag.sh)
pages=https://github.com/$repository/blob/${tag:-$(git rev-parse HEAD)}
cat <<END
- [What oncelog is for]($pages/README.md)
- [How to install it]($pages/docs/install.md)
- [What has changed]($pages/docs/reference/changes.md)
- [How to upgrade]($pages/docs/reference/upgrades.md)
END
