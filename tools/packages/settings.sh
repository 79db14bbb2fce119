# shellcheck shell=bash
# Sourced by build.sh and test.sh: sets root, VERSION, CACHE and the names of tools/release/names, and changes to this directory.
cd "$(dirname "${BASH_SOURCE[0]}")" || exit
root=$(cd ../.. && pwd)
set -a
. "$root/tools/release/names"
set +a
tag=$("$root/tools/release/tag.sh")
export root VERSION=${VERSION:-${tag#v}}
export VERSION=${VERSION:-0.0.0-dev} CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-packages
