#!/bin/bash
# find.sh [PORT]: starts Apache Kafka on PORT and PORT+1 (default: 29492), writes the same records to it and to oncelog, and
# compares the table of records, the search and oncelog find on both. Environment: see common.sh.
set -e
cd "$(dirname "$0")/../.."
PORT=${1:-29492}
DIR=$(mktemp -d)
trap '[ ! -f "$DIR/pid" ] || tools/kafka/down.sh "$(cat "$DIR/pid")"; rm -rf "$DIR"' EXIT
KAFKA_EXTRA='log.cleaner.backoff.ms=500' tools/kafka/up.sh "$PORT" "$DIR" >/dev/null
"${GO:-go}" test -count=1 -run '^TestFindOnKafka$' -v -timeout 20m ./cmd/oncelog/e2e -find-kafka "127.0.0.1:$PORT"
