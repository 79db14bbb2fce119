#!/bin/bash
# run.sh [FLAG...]: checks with real clients that oncelog wait is never early, and that consumers survive resets. waits.py --help lists
# the flags. Needs python3, java and mvn; the clients are those of tools/interop, and go into its cache.
# On three brokers, confluent-kafka's KIP-848 consumer can rejoin too late after a reset, and then gets a note.
# run.sh faults [FLAG...]: checks the documented fault test against the log instead; see faults.py.
set -euo pipefail
script=waits.py
if test "${1:-}" = faults; then
  script=faults.py
  shift
fi
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../interop/jvm.sh"
CACHE=$JVM_CACHE "$here/../interop/install" python
jvm_build "$here" "$(awk '$1 == "java" { print $2 }' "$here/../interop/clients.txt" | sort -V | tail -1)"
exec "$JVM_CACHE/python/bin/python" -B "$here/$script" --classpath "$CP" "$@"
