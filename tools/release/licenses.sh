#!/bin/bash
# licenses.sh collect [-playground]: prints third-party-licenses.txt, with the licenses of the code in the program.
# licenses.sh check FILE...: fails unless each package has the licenses of what it contains. Paths are relative to the repository.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CGO_ENABLED=0
flags=(-trimpath -gcflags=all=-dwarf=false) # so that Go uses the packages that it has compiled for the program
case ${1-} in
  collect) go run "${flags[@]}" tools/release/licenses/collect/main.go "${@:2}" ;;
  check) go run "${flags[@]}" tools/release/licenses/check/{main,archive}.go "${@:2}" ;;
  *) echo 'licenses.sh: the first argument must be collect or check' >&2; exit 2 ;;
esac
