#!/bin/bash
# Called by ../test.sh: checks the source, installs the package into an empty folder as docs/guides/testing.md says, and tests it there.
set -euo pipefail
: "${scratch:?}" "${examples:?}" "${works:?}" "${npm:?}" "${npm_scope:?}" "${guides:?}" # ../test.sh sets them
cd "$(dirname "$0")"
here=$PWD
npx eslint .
(cd ../runners && "$here/node_modules/.bin/eslint" --config "$here/eslint.config.mjs" npm)
node --test publish.test.mjs
main=$(printf '%s\n' "$DIST"/*.tgz | grep -v -e -linux- -e -darwin- -e -win32-)
own=$(ls "$DIST"/*"-$(node -p 'process.platform + "-" + process.arch')-"*.tgz)

upstream=$(npm config get registry) node registry.mjs >"$scratch/registry" &
registry=$!
trap 'kill "$registry"' EXIT
until test -s "$scratch/registry"; do kill -0 "$registry"; sleep 0.05; done
export npm_config_registry npm_config_audit=false npm_config_fund=false npm_config_cache=$scratch/cache
npm_config_registry=$(cat "$scratch/registry")
mkdir "$scratch/empty"
cd "$scratch/empty"
cp "$examples/billing.mjs" "$examples/shop.jsonl" .
snippet js JavaScript >billing.test.mjs
# The packages are built already, and after a release there is one for each platform.
snippet sh JavaScript | sed -e '/^make /d' -e "s|~/oncelog/[^ ]*|'$main' '$own'|" | sh -eux
PATH=$PWD/node_modules/.bin:$PATH "$works"
cp "$here"/tests/* "$examples"/{again.test,service,sink,sink.test}.mjs .
sed "s/start(/&'--set', 'oncelog.idle.quiet.ms=100', /" "$examples/service.test.mjs" >service.test.mjs
node --test run.test.js service.test.mjs ${ALL:+sink.test.mjs} >"$scratch/rounds.log" 2>&1 & # they mostly wait
rounds=$!
{ grep '^import' billing.test.mjs; snippet js JavaScript faults.md; } >lost.test.mjs
sed "s/start(/&'--brokers', '3', /" billing.test.mjs >cluster.test.mjs
{ snippet js 'Create a topic with KafkaJS' strict.md; echo 'module.exports = createTopic'; } >create-topic.js
snippet sh 'What it does not cover' strict.md | sed 's/^oncelog fault add //' >late-lookup.txt
mutual_tls .
for name in first_steps two_kills; do
  copied $name mjs "const p = new (await import('kafkajs')).Kafka({ brokers: kafka.bootstrap.split(',') }).producer(); await p.connect(); \
    await p.send({ topic: 'orders', messages: [{ value: 'a' }] }); await p.disconnect()" >copied-$name.test.mjs
done
node --test copied-*.test.mjs again.test.mjs arguments.test.js cluster.test.mjs listener.test.js lost.test.mjs package.test.js strict.test.js
killed node waits.js

differs='Expected values to be strictly deep-equal'
variant billing.mjs 's/messages: \[(.*)\]/messages: [\1, \1]/' # duplicates
fails "$differs" node --test billing.test.mjs
variant billing.mjs "s/=> producer.send/=> message.offset === '1' || producer.send/" # loses
fails "$differs" node --test billing.test.mjs
variant billing.mjs 's/idempotent: true//'
node --test billing.test.mjs
fails "$differs" node --test lost.test.mjs
cp "$examples/billing.mjs" .
sed -i.old 's/topic=receipts/topic=reciepts/' lost.test.mjs
fails 'never happened: no request matched' node --test lost.test.mjs

# as_documented RUNNER FILE: runs a file with the guide's command for a test runner.
as_documented() {
  local command
  command=$(grep "^npx $1 " "$guides/testing.md") && $command "$2"
}
# shows_notes COMMAND...: runs notes.js, which must pass, and looks for its notes.
shows_notes() {
  local note
  "$@" 2>&1 | tee "$scratch/notes.log"
  for note in 'the wait has checked nothing' 'may have tested nothing' 'since the test last read'; do
    grep -q "OncelogWarning: .*$note" "$scratch/notes.log" || { echo "$* does not show the note: $note" >&2; return 1; }
  done
}
# explains COMMAND...: runs failures.js. Each of the six tests that fail with a broker has its own explanation.
explains() {
  local expected
  fails 'its own failure' "$@"
  for expected in '6:-- oncelog --' '1:shared-0.*duplicate' '1:own-0.*duplicate' '1:reset-0.*duplicate' '1:could not get' \
    '1:clear-0.*duplicate' '1:broker has stopped' 0:earlier-0 '0:Other tests' '0:"level"'; do
    if test "$(grep -c -- "${expected#*:}" "$scratch/failed.log")" != "${expected%%:*}"; then
      cat "$scratch/failed.log" >&2
      echo "$* must print ${expected%%:*} lines with: ${expected#*:}" >&2
      return 1
    fi
  done
}
# ends_services COMMAND...: runs scopes.js. All its tests must run, and exactly three must fail.
ends_services() {
  local failed
  rm -f scopes.done
  fails 'the test has ended before eachFault' "$@"
  failed=$(grep -E '^ *(not ok|●|FAIL|[0-9]+\))' "$scratch/failed.log" | grep -Eo '(fails|passes)_[a-z_]+' | LC_ALL=C sort -u | xargs)
  if test "$failed" != 'fails_by_its_timeout fails_with_a_service fails_without_await' || test ! -e scopes.done; then
    cat "$scratch/failed.log" >&2
    echo "$*: these tests have failed: $failed" >&2
    return 1
  fi
}
export NO_COLOR=1
echo "const r = require('node:test'); require('./scopes')(r, (name, timeout, body) => r.it(name, { timeout }, body))" >node.js
ends_services node --test --test-reporter=tap node.js
echo "const runner = require('node:test'); require('./failures')(runner)" >node.js
explains node --test --test-reporter=tap node.js
echo "const runner = require('node:test'); require('./together')(runner)" >node.js
fails 'Other tests' node --test node.js
echo "require('./notes')(require('node:test'))" >node.js
shows_notes node --test node.js
imports="import { start } from 'oncelog'; import concurrent from './concurrent.js'; import hooks from './hooks.js'"
echo "import * as runner from 'node:test'; $imports; hooks(runner, await start()); concurrent(runner, false)" >node.mjs
node --test node.mjs
wait "$rounds" || { cat "$scratch/rounds.log" >&2; exit 1; }
grep 'oncelog: the service has passed 7 faults' "$scratch/rounds.log"
test -z "${ALL-}" || npm install --silent --save-dev vitest@5 jest@30 mocha@12
"$here/../runners/test.sh" npm
if test -n "${ALL-}"; then
  echo "require('./scopes')(globalThis, (name, timeout, body) => it(name, body).timeout(timeout))" >mocha.js
  hooks='before: r.beforeAll, after: r.afterAll }, (name, timeout, body) => r.it(name, body, timeout))'
  echo "const r = globalThis; require('./scopes')({ ...r, $hooks" >jest.spec.js
  echo "import * as r from 'vitest'; import scopes from './scopes.js'; scopes({ ...r, $hooks" >vitest.spec.mjs
  ends_services as_documented mocha mocha.js
  ends_services as_documented jest jest.spec.js
  ends_services as_documented vitest vitest.spec.mjs
  variant service.mjs 's/producer.send.*/&.catch(console.error)/' # loses
  ONCELOG_FAULT='reject write receipts' fails 'Round 2 has failed after this fault: the broker rejected' node --test service.test.mjs
  echo "require('./failures')({ describe, it, afterEach, before, after })" >mocha.js
  echo "require('./failures')({ describe, it, afterEach, before: beforeAll, after: afterAll })" >jest.spec.js
  echo "import * as v from 'vitest'; import failures from './failures.js'
    failures({ ...v, before: v.beforeAll, after: v.afterAll })" >vitest.spec.mjs
  explains npx mocha --timeout=60000 mocha.js
  explains as_documented jest jest.spec.js
  explains as_documented vitest vitest.spec.mjs
  sed -i.old s/failures/together/g vitest.spec.mjs
  fails 'Other tests' as_documented vitest vitest.spec.mjs
  echo "import * as v from 'vitest'; $imports; concurrent(v, true)
    hooks({ ...v, before: v.beforeAll, after: v.afterAll }, await start())" >passes.spec.mjs
  as_documented vitest passes.spec.mjs
  for runner in mocha jest vitest; do
    extension=js prelude=
    test $runner != vitest || extension=mjs prelude="import { it } from 'vitest';"
    echo "$prelude require('./unserved')({ it })" >unserved.spec.$extension
    fails 'group billing' as_documented $runner unserved.spec.$extension
    echo "$prelude require('./notes')({ it })" >notes.spec.$extension
    shows_notes as_documented $runner notes.spec.$extension
  done
  snippet js JavaScript switch.md >setup.mjs
  echo "export default { test: { globalSetup: './setup.mjs' } }" >vitest.config.mjs
  echo "import { expect, it } from 'vitest'; it('has it', () => expect(process.env.KAFKA_BROKERS).toMatch(/:/))" >address.spec.mjs
  npx vitest run address.spec.mjs
fi

# From a registry, npm installs only this platform's program. Without that, a user is told to install it.
mkdir "$scratch/published" "$scratch/half"
cd "$scratch/published"
npm install --silent "$npm"
test "$(find "node_modules/$npm_scope" -mindepth 1 -maxdepth 1 | wc -l)" -eq 1
cd "$scratch/half"
npm install --silent --omit=optional "$main"
fails "npm install $npm_scope/.*@$VERSION" npx oncelog version
npm install --silent "$main" "$own"
npx oncelog version
