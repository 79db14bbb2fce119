#!/bin/bash
# publish.sh DIRECTORY: publishes the packages in this directory to the registry that npm is configured for. A candidate gets the tag next.
# The registry scans a version before it serves it, so the script waits for that. It skips the packages that the registry already has,
# so a run can be repeated at any time.
# Environment: it asks every PAUSE seconds, and gives up WAIT seconds after its start. The job npm of release.yml must allow that time.
set -euo pipefail
cd "${1:?name the directory with the packages}"
limit=${WAIT:-14400} # four hours; one scan has taken 90 minutes
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# field FILE NAME: prints a field of package.json, as pack.mjs has formatted it.
field() { tar -xzOf "$1" package/package.json | sed -n "s/^  \"$2\": \"\(.*\)\".*/\1/p"; }
spec() { echo "$(field "$1" name)@$(field "$1" version)"; }

# programs_of FILE: prints NAME@VERSION of each optional dependency.
programs_of() { tar -xzOf "$1" package/package.json | sed -n '/^  "optionalDependencies"/,/}/s/^    "\(.*\)": "\(.*\)".*/\1@\2/p'; }

# is_served FILE: downloads this package as an installation does. The usual cache would have the file from npm publish.
is_served() { npm cache add "$(spec "$1")" --prefer-online --cache "$scratch/cache" >"$scratch/download.log" 2>&1; }

publish() {
  local tag=latest
  [[ $(field "$1" version) != *-* ]] || tag=next
  if is_served "$1"; then
    echo "$(spec "$1") is already published"
  # Standard output stays the terminal, because npm asks for a second factor only there.
  elif ! { npm publish "./$1" --access public --tag "$tag" 2>&1 >&3 | tee "$scratch/publish.log" >&2; } 3>&1; then
    # The code E409 is not enough: it also means that the registry has failed to save the version.
    grep -Eq '(previously|already) (staged|published)' "$scratch/publish.log" || exit 1
    echo "$(spec "$1") was already sent"
  fi
}

wait_until_served() {
  echo "waiting until the registry serves $(spec "$1")"
  until is_served "$1"; do
    if test "$SECONDS" -ge "$limit"; then
      cat "$scratch/download.log" >&2
      echo "publish.sh: the registry does not serve $(spec "$1") after $limit seconds; run this script again later" >&2
      exit 1
    fi
    sleep "${PAUSE:-15}"
  done
}

programs=()
for file in *.tgz; do
  case $file in
    *-linux-* | *-darwin-* | *-win32-*) programs+=("$file") ;;
    *) main=$file ;;
  esac
done
specs=$(for file in "${programs[@]}"; do spec "$file"; done)
for needed in $(programs_of "$main"); do
  grep -qFx "$needed" <<<"$specs" || { echo "publish.sh: the directory lacks the package $needed" >&2; exit 1; }
done
for file in "${programs[@]}"; do publish "$file"; done
# npm would install the main package even if its program is missing.
for file in "${programs[@]}"; do wait_until_served "$file"; done
publish "$main"
wait_until_served "$main"
