#!/bin/bash
# Called by ../build.sh: packs the package and one for each program, then installs them into an empty folder from a registry that has them.
set -euo pipefail
: "${scratch:?}" "${examples:?}" "${works:?}" "${npm:?}" # ../build.sh sets them
cd "$(dirname "$0")"
npm ci --silent
npx eslint .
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

upstream=$(npm config get registry) node registry.mjs >"$scratch/registry" &
registry=$!
trap 'kill "$registry"' EXIT
until test -s "$scratch/registry"; do kill -0 "$registry"; sleep 0.05; done
export npm_config_registry npm_config_audit=false npm_config_fund=false npm_config_cache=$scratch/cache
npm_config_registry=$(cat "$scratch/registry")
here=$PWD
mkdir "$scratch/empty"
cd "$scratch/empty"
follow js JavaScript billing.mjs
test "$(find node_modules -maxdepth 1 -name "$npm-*" | wc -l)" -eq 1 # only this platform's
PATH=$PWD/node_modules/.bin:$PATH "$works"
cp "$here"/waits.js "$examples/again.test.mjs" .
node --test again.test.mjs
killed node waits.js

# Without the package that has the program, a user is told to install it.
mkdir "$scratch/half"
cd "$scratch/half"
npm install --silent --omit=optional "$main"
if npx oncelog version 2>error; then exit 1; fi
grep "npm install $npm-.*@$VERSION" error
npm install --silent "$main" "$own"
npx oncelog version
