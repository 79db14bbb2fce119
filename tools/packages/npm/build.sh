#!/bin/bash
# Called by ../build.sh: packs the package and one for each program.
set -euo pipefail
: "${scratch:?}" # ../build.sh sets it
cd "$(dirname "$0")"
npm ci --silent
export packed=$scratch/packed
npx tsc --outDir "$packed/oncelog"
node pack.mjs
cp README.md "$packed/oncelog"
for folder in "$packed"/*/; do
  cp ../../../LICENSE "$folder"
  npm pack --silent --pack-destination "$DIST" "$folder" >/dev/null
done
main=$(printf '%s\n' "$DIST"/*.tgz | grep -v -e -linux- -e -darwin- -e -win32-)
own=$(ls "$DIST"/*"-$(node -p 'process.platform + "-" + process.arch')-"*.tgz)
echo "npm install --save-dev $main $own" >"$scratch/install"
