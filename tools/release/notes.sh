#!/bin/bash
# notes.sh: prints the notes of a release, which link the pages of its version. Those of the first release and of its candidates are
# for new users, who have nothing to upgrade.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names
tag=$(tools/release/tag.sh)
pages=https://github.com/$repository/blob/${tag:-$(git rev-parse HEAD)}
earlier_releases=$(git tag --merged HEAD --no-contains HEAD --list 'v*' | sed /-/d)
if test -z "$earlier_releases"; then
  cat <<END
This is the first release of oncelog, a Kafka-compatible broker for tests. It injects the faults that you ask for, and then explains why a record was lost or duplicated.

- [What oncelog is for]($pages/README.md), and [its limits]($pages/README.md#limits)
- [How to install it]($pages/docs/install.md)
- [First steps]($pages/docs/first-steps.md)
- [A first test in Python, JavaScript, Java or Go]($pages/docs/guides/testing.md)
END
else
  cat <<END
- [What oncelog is for]($pages/README.md)
- [How to install it]($pages/docs/install.md)
- [What has changed]($pages/docs/reference/changes.md)
- [How to upgrade]($pages/docs/guides/operating.md#upgrade)
END
fi
