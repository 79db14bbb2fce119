#!/bin/bash
# action.sh: what action.yml does in the workflows of others. It installs a release of oncelog, then runs `oncelog try`, or starts a broker.
# Environment: the inputs of action.yml as TRY, DEV and VERSION; GH_TOKEN; and what GitHub sets for each step.
set -euo pipefail
. "$(dirname "$0")/release/names"
case $RUNNER_OS in
  Linux) archive=linux ending=tar.gz ;;
  macOS) archive=darwin ending=tar.gz ;;
  Windows) archive=windows ending=zip ;;
esac
case $RUNNER_ARCH in
  X64) archive+=_amd64.$ending ;;
  ARM64) archive+=_arm64.$ending ;;
  *) echo "oncelog has no program for $RUNNER_ARCH" >&2; exit 1 ;;
esac
folder=$RUNNER_TEMP/oncelog
if ! test -e "$folder/installed"; then # an earlier step may have done it
  mkdir -p "$folder"
  gh release download ${VERSION:+"$VERSION"} --repo "$repository" --pattern "oncelog_*_$archive" --pattern checksums.txt --clobber --dir "$folder"
  (
    cd "$folder"
    sum=(shasum --algorithm 256)
    command -v shasum >/dev/null || sum=(sha256sum) # as on Windows
    "${sum[@]}" --check --ignore-missing checksums.txt
    case $ending in zip) unzip -qo ./*.zip ;; *) tar -xzf ./*.tar.gz ;; esac
    touch installed
  )
  echo "$folder" >>"$GITHUB_PATH"
fi
program=$folder/oncelog
unset GH_TOKEN # only the download needs it

if test -n "$TRY"; then
  # The input is a list of words in the syntax of bash, on one or more lines.
  split="words=($TRY"$'\n)'
  if ! bash -n -c "$split" 2>/dev/null; then
    echo "The input try must be a list of arguments. Close its quotes, and put ; | & < > ( ) in quotes." >&2
    exit 2
  fi
  eval "$split"
  code=0
  "$program" try "${words[@]}" 2>&1 | tee "$folder/result.txt" || code=$?
  fence='```' # longer than any run of backticks in the output, which would end the block
  while grep -qaF -- "$fence" "$folder/result.txt"; do fence+=$fence; done
  printf '### oncelog try\n%s\n%s\n%s\n' "$fence" "$(cat "$folder/result.txt")" "$fence" >>"$GITHUB_STEP_SUMMARY"
  exit $code
fi

# xargs follows quotes and expands nothing, so a password may contain $ or ;.
printf '%s\n' "dev -o json $DEV" | xargs printf '%s\0' >"$folder/arguments" || { echo "The input dev has a quote that is not closed." >&2; exit 2; }
words=()
while IFS= read -r -d '' word; do words+=("$word"); done <"$folder/arguments"
rm "$folder/arguments"

# The broker runs until the job ends. It prints one line when it is ready.
"$program" "${words[@]}" >"$folder/broker.json" 2>"$folder/broker.log" &
until test -s "$folder/broker.json"; do
  kill -0 $! 2>/dev/null || { cat "$folder/broker.log" >&2; exit 1; }
  sleep 0.1
done
address=$(sed 's/.*"bootstrap":"\([^"]*\)".*/\1/' "$folder/broker.json")
echo "KAFKA_BOOTSTRAP_SERVERS=$address" >>"$GITHUB_ENV"
echo "The broker listens on $address. Its log is $folder/broker.log."
