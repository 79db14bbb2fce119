#!/bin/bash
# run.sh PROGRAM RESULTS: checks what Java's client can do while one of three brokers is stopped, killed, or back with an empty disk.
# PROGRAM is "kafka" or the path of oncelog. The file RESULTS is written only if all clusters have given a result. Needs java and mvn.
# Environment: JOBS, the clusters that run concurrently (3); PORT (30500; the next 35 are used too); KEEP=1 keeps the logs of a good run;
# ONLY, such as "2/1 3/3", selects clusters by their replicas and min.insync.replicas.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
program=${1:?kafka, or the path of oncelog} results=${2:?the file for the results}
export KAFKA_VERSION=4.4.0 JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${JAVA_TOOL_OPTIONS:-}"
. "$here/../kafka/common.sh"
read -ra clusters <<<"${ONLY:-1/1 2/1 2/2 3/1 3/2 3/3}"
scratch=$(mktemp -d)
echo "the logs are in $scratch"
javac --release 25 -proc:none -cp "$CP" -d "$scratch/classes" "$here"/*.java
timeout --foreground 1h java -Xmx768m "$LOGCFG" -cp "$scratch/classes:$CP" Outages \
  "$here/node.sh" "$program" "$scratch" "${PORT:-30500}" "${JOBS:-3}" "${clusters[@]}" 2>"$scratch/clients.log"
cat "$scratch"/*/results.tsv >"$results"
test -n "${KEEP:-}" || rm -rf "$scratch"
