#!/bin/bash
# kafka.sh DIR: runs Apache Kafka with DIR/server.properties in the foreground. It first formats DIR/log, unless that exists.
set -e
KAFKA_VERSION=4.4.0
KAFKA_HEAP_OPTS="-Xmx384m -XX:TieredStopAtLevel=1" # the run is too short for Java's optimizing compiler
. "$(dirname "$0")/../../kafka/common.sh"
test -d "$1/log" || format "$1/server.properties" "$1/format.log"
server_command "$1"
exec "${SERVER[@]}" >>"$1/out.log" 2>&1
