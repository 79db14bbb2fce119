#!/bin/bash
# races.sh PROGRAM [FLAG...]: starts one broker of Apache Kafka and a cluster of three, and counts how often they and the strict mode of
# the oncelog PROGRAM show each race. The flags are those of tools/kafka/races. Kafka listens on PORT to PORT+7 (default: 29692).
# Environment: see common.sh. Here KAFKA_VERSION is 4.4.0 by default.
set -e
PROGRAM=$(realpath "${1:?program}"); shift
cd "$(dirname "$0")/../.."
PORT=${PORT:-29692}
DIR=$(mktemp -d)
pids=()
trap 'tools/kafka/down.sh "${pids[@]}"; rm -rf "$DIR"' EXIT
"${GO:-go}" build -C tools -o "$DIR/races" ./kafka/races
export KAFKA_VERSION=${KAFKA_VERSION:-4.4.0}
export KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xmx512m}
export KAFKA_EXTRA="group.initial.rebalance.delay.ms=3000\n${KAFKA_EXTRA:-}" # Kafka's default, which common.sh changes
cluster=$(tools/kafka/cluster.sh $((PORT + 2)) "$DIR/three")
read -ra pids <<<"$cluster"
pids+=("$(tools/kafka/up.sh "$PORT" "$DIR/one")")
"$DIR/races" -kafka1 "127.0.0.1:$PORT" -kafka3 "127.0.0.1:$((PORT + 2))" -program "$PROGRAM" "$@"
