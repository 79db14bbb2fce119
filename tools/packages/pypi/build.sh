#!/bin/bash
# Called by ../build.sh: builds a wheel for each program.
set -euo pipefail
: "${scratch:?}" "${pypi:?}" "${repository:?}" # ../build.sh sets them
cd "$(dirname "$0")"
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1
tools=$CACHE/python
if [ "$(cat "$tools/version" 2>/dev/null)" != "$(python3 -V)" ]; then
  python3 -m venv --clear "$tools"
  python3 -V >"$tools/version"
fi
"$tools/bin/pip" install --constraint requirements.txt hatchling

mkdir "$scratch/pypi"
cp -R . ../../../LICENSE "$LICENSES" "$scratch/pypi"
sed -i.old -e "s|^name = .*|name = \"$pypi\"|" -e "s|^version = .*|version = \"$VERSION\"|" \
  -e 's|^# license-files|license-files|' \
  -e "s|github.com/oncelog/oncelog|github.com/$repository|" "$scratch/pypi/pyproject.toml"
while read -r binary platform; do
  test ! -e "$BINARIES/$binary" || ONCELOG_BINARY=$BINARIES/$binary ONCELOG_PLATFORM=$platform \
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
