#!/bin/bash
# lint.sh [console]: checks all shell scripts, and the programs in examples/frameworks, examples/patterns, examples/projects, tools/waits,
# tools/failover, tools/outages and tools/try/python, the driven clients of tools/interop, and the console, each with the usual tools of
# its language.
# make check does the same for Go. This script installs the tools into a cache outside of the repository.
# With the argument console, it checks only the console.
# Needs python3, npm, java and mvn, and for ShellCheck either that version of it, or micromamba, or apt-get.
set -euo pipefail
cd "$(dirname "$0")/../examples/frameworks"
ruff=0.17.9 mypy=2.5.0 prettier=3.10.3 eslint=10.17.0 globals=17.16.0 typescript=7.1.2 format=2.0.0 # versions
shellcheck=0.9.0 # the version in Debian 12 and Ubuntu 24.04, which can then install it without micromamba
cache=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog/lint
mkdir -p "$cache"
once() { # NAME VERSIONS COMMAND...: runs the command unless it has already installed these versions
  test "$(cat "$cache/$1.version" 2>/dev/null)" = "$2" && return
  echo "lint: fetching $2"
  "${@:3}"
  echo "$2" >"$cache/$1.version"
}
install_python() { python3 -m venv --clear "$cache/python"; "$cache/python/bin/pip" install -q --disable-pip-version-check "ruff==$ruff" "mypy==$mypy"; }
install_js() {
  npm install --prefix "$cache/js" --silent --no-audit --no-fund "prettier@$prettier" "eslint@$eslint" "@eslint/js@10" "globals@$globals" \
    "typescript@$typescript"
}
install_java() { mvn -q -B dependency:copy -Dartifact="com.google.googlejavaformat:google-java-format:$format:jar:all-deps" -DoutputDirectory="$cache/java"; }
install_shell() {
  rm -rf "$cache/shell"
  if [[ $(shellcheck --version 2>/dev/null) == *"version: $shellcheck"* ]]; then
    mkdir -p "$cache/shell/bin"
    cp "$(command -v shellcheck)" "$cache/shell/bin"
  elif command -v micromamba >/dev/null; then
    micromamba create -q -y -p "$cache/shell" -c conda-forge "shellcheck=$shellcheck"
  elif command -v apt-get >/dev/null; then # unpacks the package without installing it
    mkdir -p "$cache/shell/lists/partial"
    local apt=(apt-get -qq -o "Dir::State::Lists=$cache/shell/lists" -o "Dir::Cache=$cache/shell" -o APT::Sandbox::User=root)
    (cd "$cache/shell" && "${apt[@]}" update && "${apt[@]}" download "shellcheck=$shellcheck-*" && dpkg-deb -x ./*.deb . && mv usr/bin .)
  else
    echo "lint: install ShellCheck $shellcheck, or micromamba" >&2
    return 1
  fi
}
ruff() { "$cache/python/bin/ruff" "$1" --no-cache --target-version py315 "${@:2}"; }
files() { git ls-files -- "$@"; }
scripts() { # those named *.sh, and those with a shell in their first line
  files '*.sh'
  git grep -InE '^#!.*[/ ](ba)?sh( |$)' -- ':!*.sh' | awk -F : '$2 == 1 {print $1}'
}

once js "prettier $prettier, eslint $eslint, globals $globals, typescript $typescript" install_js
(
  cd ../..
  cp tools/pages/eslint.config.mjs "$cache/js/console.config.mjs" # beside the packages that it imports
  "$cache/js/node_modules/.bin/eslint" --config "$cache/js/console.config.mjs" testkit/console/page cmd/oncelog/playground/site \
    tools/pages/{layout,screen,visit}.js tools/pages/headless.mjs
  "$cache/js/node_modules/.bin/tsc" --project tools/pages
  grep -rlx '// @ts-check' testkit/console/page |
    xargs "$cache/js/node_modules/.bin/prettier" --log-level warn --no-semi --single-quote --print-width 140 --arrow-parens avoid --check
)
test "${1-}" != console || exit 0

once shell "shellcheck $shellcheck" install_shell
(cd ../.. && scripts | xargs "$cache/shell/bin/shellcheck" --external-sources --source-path=SCRIPTDIR)

once python "ruff $ruff, mypy $mypy, for $(python3 -V)" install_python
older=(--config 'per-file-target-version = {"quixstreams/*" = "py314"}') # as in its .python-version
ruff check "${older[@]}" --select E,F,I,B,UP --config 'src = []' . # the folder faststream is no package
ruff format "${older[@]}" --check .
files '*.py' | while read -r program; do # each is a program of its own; what its packages say of their types is not installed
  (cd "$(dirname "$program")" && "$cache/python/bin/mypy" --strict --allow-subclassing-any --allow-untyped-decorators --ignore-missing-imports \
    --no-error-summary --cache-dir="$cache/mypy" "$(basename "$program")")
done
(
  cd ../patterns # these programs import each other's modules
  ruff check --select E,F,I,B,UP . ../../tools/patterns
  ruff format --check . ../../tools/patterns
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" . ../../tools/patterns
)
(
  cd ../projects/asyncio-warehouse
  ruff check --line-length 120 --select E,F,I,B,UP,ASYNC .
  ruff format --line-length 120 --check .
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" warehouse.py
)
(
  cd ../../tools/failover # in examples/frameworks, the folder aiokafka would be taken for the package
  ruff check --select E,F,I,B,UP . ../waits
  ruff format --check . ../waits
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" . ../waits
)
(
  cd ../../tools/try/python
  ruff check --select E,F,I,B,UP .
  ruff format --check .
  "$cache/python/bin/mypy" --strict --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" .
)
(
  cd ../../tools/interop/python
  ruff check --select E,F,I,B,UP driven
  ruff format --check driven
  "$cache/python/bin/mypy" --strict --allow-subclassing-any --ignore-missing-imports --no-error-summary --cache-dir="$cache/mypy" driven
)

files '*.js' '*.ts' | xargs "$cache/js/node_modules/.bin/prettier" --log-level warn --check
cat >"$cache/js/eslint.config.mjs" <<'END'
import js from '@eslint/js'
const globals = { process: 'readonly', console: 'readonly' }
export default [js.configs.recommended, { languageOptions: { globals } }]
END
files '*.js' | xargs "$cache/js/node_modules/.bin/eslint" --config "$cache/js/eslint.config.mjs"
(
  cd ../../tools/interop/js
  "$cache/js/node_modules/.bin/prettier" --log-level warn --no-semi --single-quote --print-width 140 --check ./*.js ../../waits/billing/*.js
  "$cache/js/node_modules/.bin/eslint" --config "$cache/js/eslint.config.mjs" --global require,module ./*.js
)

(cd ../../tools/waits/billing && "$cache/js/node_modules/.bin/eslint" --config "$cache/js/eslint.config.mjs" --global require,module ./*.js)
once java "google-java-format $format" install_java
files '*.java' '../projects/*.java' ../../tools/{waits,failover,outages}/*.java ../../tools/interop/java/Driven*.java \
  ../../tools/containers/java/CatchUp.java ../../tools/waits/billing/*/*.java |
  xargs java -jar "$cache/java/google-java-format-$format-all-deps.jar" --dry-run --set-exit-if-changed
echo "lint: no problems"
