#!/bin/bash
# compare.sh PROGRAM [FLAG...]: starts Apache Kafka and the oncelog PROGRAM with the same settings, and compares their responses to
# generated requests. The flags are those of tools/kafka/compare. Kafka listens on PORT and PORT+1 (default: 29592).
# The brokers' logs stay in out/compare-kafka. Environment: see common.sh; the known differences are those of Kafka 4.4.0.
set -e
PROGRAM=$(realpath "${1:?program}"); shift
cd "$(dirname "$0")/../.."
PORT=${PORT:-29592}
DIR=$(mktemp -d)
LOGS=$PWD/out/compare-kafka
mkdir -p "$LOGS"
trap '[ ! -f "$DIR/pid" ] || { tools/kafka/down.sh "$(cat "$DIR/pid")"; mv "$DIR/out.log" "$LOGS/kafka.log"; }; rm -rf "$DIR"' EXIT
"${GO:-go}" build -C tools -o "$DIR/compare" ./kafka/compare
export KAFKA_VERSION=${KAFKA_VERSION:-4.4.0}
export KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xmx1G -XX:TieredStopAtLevel=1} # the run is too short for Java's optimizing compiler
KAFKA_EXTRA=$(cat tools/kafka/compare/server.properties) tools/kafka/up.sh "$PORT" "$DIR" >/dev/null
"$DIR/compare" -kafka "127.0.0.1:$PORT" -program "$PROGRAM" -known tools/kafka/compare/known.txt -log "$LOGS/oncelog.log" "$@"
