#!/bin/bash
# run.sh [FLAG...]: checks with real clients that reads from a follower survive its failure, and that dead letters arrive. With
# -producers, it checks short-lived producers and services in outages instead. run.sh -h lists the flags.
# Needs go, python3, java and mvn; the clients are those of tools/interop, and go into its cache.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../interop/jvm.sh"
CACHE=$JVM_CACHE "$here/../interop/install" python
jvm_build "$here" "$(awk '$1 == "java" { print $2 }' "$here/../interop/clients.txt" | sort -V | tail -1)"
cd "$here"
go build -o "$JVM_CACHE/bin/failover" .
exec "$JVM_CACHE/bin/failover" -classpath "$CP" -python "$JVM_CACHE/python/bin/python" "$@"
