#!/bin/bash
# Called by ../build.sh: builds a wheel for each program, then installs this machine's into a fresh virtualenv.
set -euo pipefail
: "${scratch:?}" "${examples:?}" "${works:?}" "${pypi:?}" "${repository:?}" # ../build.sh sets them
cd "$(dirname "$0")"
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1
tools=$CACHE/python
test -e "$tools" || python3 -m venv "$tools"
"$tools/bin/pip" install -r requirements.txt
"$tools/bin/ruff" check --no-cache --config pyproject.toml . "$examples"
"$tools/bin/ruff" format --no-cache --config pyproject.toml --check . "$examples"
"$tools/bin/mypy" --cache-dir "$scratch/mypy" oncelog hatch_build.py waits.py

mkdir "$scratch/pypi"
cp -R . ../../../LICENSE "$scratch/pypi"
sed -i.old -e "s|^name = .*|name = \"$pypi\"|" -e "s|github.com/oncelog/oncelog|github.com/$repository|" "$scratch/pypi/pyproject.toml"
while read -r binary platform; do
  test ! -e "$BINARIES/$binary" || BINARY=$BINARIES/$binary PLATFORM=$platform \
    "$tools/bin/pip" wheel --no-build-isolation --no-deps --wheel-dir "$DIST" "$scratch/pypi"
done <<'END_OF_LIST'
linux-amd64/oncelog manylinux_2_17_x86_64.musllinux_1_1_x86_64
linux-arm64/oncelog manylinux_2_17_aarch64.musllinux_1_1_aarch64
darwin-amd64/oncelog macosx_12_0_x86_64
darwin-arm64/oncelog macosx_12_0_arm64
windows-amd64/oncelog.exe win_amd64
windows-arm64/oncelog.exe win_arm64
END_OF_LIST
"$tools/bin/pip" download --no-index --no-deps --find-links "$DIST" --dest "$scratch/wheel" "$pypi" # chooses the one for this machine
wheel=$DIST/$(ls "$scratch/wheel")
echo "pip install $wheel" >"$scratch/install"

# With this, pip takes our wheel and not one that is published.
grep '==' requirements.txt >"$scratch/constraints"
echo "$pypi @ file://$wheel" >>"$scratch/constraints"
export PIP_CONSTRAINT=$scratch/constraints
python3 -m venv "$scratch/clean"
# shellcheck source=/dev/null # the line above creates it
. "$scratch/clean/bin/activate"
mkdir "$scratch/empty"
cd "$scratch/empty"
follow python Python billing.py
"$works"
cp "$OLDPWD"/waits.py "$examples/test_again.py" .
pytest -q --disable-warnings test_again.py
killed pytest waits.py
