#!/bin/bash
# lint.sh: checks the programs in examples/frameworks, examples/patterns, tools/waits and tools/followers, each with the usual tools of its language. Needs python3, npm, java and mvn; the tools come from
# their registries into a cache outside of the repository. make check does the same for Go.
set -euo pipefail
cd "$(dirname "$0")/../examples/frameworks"
ruff=0.17.8 mypy=2.5.0 prettier=3.10.3 eslint=10.17.0 format=1.25.2 # versions
cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/lint
mkdir -p "$cache"
once() { # NAME VERSIONS COMMAND...: runs the command unless it has brought these versions
  test "$(cat "$cache/$1.version" 2>/dev/null)" = "$2" && return
  echo "lint: fetching $2"
  "${@:3}"
  echo "$2" >"$cache/$1.version"
}
python() { python3 -m venv --clear "$cache/python"; "$cache/python/bin/pip" install -q --disable-pip-version-check "ruff==$ruff" "mypy==$mypy"; }
js() { npm install --prefix "$cache/js" --silent --no-audit --no-fund "prettier@$prettier" "eslint@$eslint" "@eslint/js@10"; }
java() { mvn -q -B dependency:copy -Dartifact="com.google.googlejavaformat:google-java-format:$format:jar:all-deps" -DoutputDirectory="$cache/java"; }
files() { git ls-files -- "$@"; }

once python "ruff $ruff, mypy $mypy" python
"$cache/python/bin/ruff" check --no-cache --select E,F,I,B,UP --config 'src = []' . # the folder faststream is no package
"$cache/python/bin/ruff" format --no-cache --check .
files '*.py' | while read -r program; do # each is a program of its own; what its packages say of their types is not installed
  (cd "$(dirname "$program")" && "$cache/python/bin/mypy" --strict --allow-subclassing-any --allow-untyped-decorators --ignore-missing-imports \
    --no-error-summary --cache-dir="$cache/mypy" "$(basename "$program")")
done
(
  cd ../patterns # these programs import each other's modules
  "$cache/python/bin/ruff" check --no-cache --select E,F,I,B,UP . ../../tools/patterns
  "$cache/python/bin/ruff" format --no-cache --check . ../../tools/patterns
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" . ../../tools/patterns
)
(
  cd ../../tools/followers # in examples/frameworks, the folder aiokafka would be taken for the package
  "$cache/python/bin/ruff" check --no-cache --select E,F,I,B,UP . ../waits
  "$cache/python/bin/ruff" format --no-cache --check . ../waits
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" . ../waits
)

once js "prettier $prettier, eslint $eslint" js
"$cache/js/node_modules/.bin/prettier" --log-level warn --check $(files '*.js' '*.ts')
cat >"$cache/js/eslint.config.mjs" <<'END'
import js from '@eslint/js'
const globals = { process: 'readonly', console: 'readonly' }
export default [js.configs.recommended, { languageOptions: { globals } }]
END
"$cache/js/node_modules/.bin/eslint" --config "$cache/js/eslint.config.mjs" $(files '*.js')

once java "google-java-format $format" java
java -jar "$cache/java/google-java-format-$format-all-deps.jar" --dry-run --set-exit-if-changed $(files '*.java') ../../tools/{waits,followers}/*.java
echo "lint: no problems"
