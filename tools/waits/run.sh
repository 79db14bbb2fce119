#!/bin/bash
# run.sh [FLAG...]: checks with real clients that oncelog wait is never early, and that consumers survive resets. waits.py --help lists
# the flags. Needs python3, java and mvn; the clients are those of tools/interop, and go into its cache.
# On three brokers, confluent-kafka's KIP-848 consumer can rejoin too late after a reset, and then gets a note.
# run.sh faults [FLAG...]: checks the documented fault test against the log instead; see faults.py.
# run.sh services [FLAG...]: takes seven services through each_fault; see service_tests.py. Also needs go and npm.
# run.sh idle [FLAG...]: checks the wait until idle with generated cases; see ../interop/idle. Also needs go and npm.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
test "${1:-}" != idle || exec go -C "$here/.." run ./interop/idle "${@:2}"
. "$here/../interop/jvm.sh"
kafka=$(awk '$1 == "java" { print $2 }' "$here/../interop/clients.txt" | sort -V | tail -1)
CACHE=$JVM_CACHE "$here/../interop/install" python

services() {
  local runner=$JVM_CACHE/pytest spring
  CACHE=$JVM_CACHE "$here/../interop/install" js
  go -C "$here/../interop/go" build -o "$JVM_CACHE/bin/" ./billing
  test "$("$runner/bin/python" -V 2>&1)" = "$(python3 -V)" || python3 -m venv --clear "$runner"
  "$runner/bin/pip" install --quiet --disable-pip-version-check --constraint "$here/../packages/pypi/requirements.txt" pytest
  jvm_build "$here/billing/spring" "$kafka"
  spring=$CP
  jvm_build "$here/billing/streams" "$kafka"
  "$runner/bin/python" -B -m doctest "$here/service_tests.py"
  exec "$runner/bin/python" -B "$here/service_tests.py" --cache "$JVM_CACHE" --spring "$spring" --streams "$CP" "$@"
}

script=waits.py
case ${1:-} in
  services) services "${@:2}" ;;
  faults) script=faults.py; shift ;;
esac
jvm_build "$here" "$kafka"
exec "$JVM_CACHE/python/bin/python" -B "$here/$script" --classpath "$CP" "$@"
