#!/bin/bash
# publish.sh DIRECTORY: publishes the packages in this directory to the registry that npm is configured for. A candidate gets the tag next.
# It skips those that the registry has, so a run that failed halfway can be repeated.
set -euo pipefail
cd "${1:?name the directory with the packages}"

# field FILE NAME: prints a field of package.json, as pack.mjs has formatted it.
field() { tar -xzOf "$1" package/package.json | sed -n "s/^  \"$2\": \"\(.*\)\".*/\1/p"; }

publish() {
  local name version tag=latest
  name=$(field "$1" name)
  version=$(field "$1" version)
  [[ $version != *-* ]] || tag=next
  if test -n "$(npm view "$name@$version" version 2>/dev/null)"; then
    echo "$name@$version is already published"
  else
    npm publish "./$1" --access public --tag "$tag"
  fi
}

# The main package is the last, because npm would install it even if its program is missing.
for file in *.tgz; do
  case $file in
    *-linux-* | *-darwin-* | *-win32-*) publish "$file" ;;
    *) main=$file ;;
  esac
done
publish "$main"
