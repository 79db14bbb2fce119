#!/bin/bash
# run.sh VERSION [--build]: the adapter of Apache Kafka's Java client VERSION. With --build, it only fetches the client and compiles.
set -e
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../jvm.sh"
case $1 in
  [23].*) driven=Driven; jvm_build "$here" "$1" "$here"/{Cells,Driven,DrivenAdmin}.java ;; # the others call what came with 4.1 and 4.2
  *)      driven=DrivenShares; jvm_build "$here" "$1" ;;
esac
test "${2:-}" = --build || exec java "${JVM_OPTS[@]}" -XX:TieredStopAtLevel=1 -Dkafka.version="$1" -cp "$CP" "$driven"
