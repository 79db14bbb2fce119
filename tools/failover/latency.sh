#!/bin/bash
# latency.sh: end-to-end latency at 1,000 records/s of one partition with three replicas, read from a follower and from the leader. It
# measures three processes of oncelog, and then three of Apache Kafka 4.4.0. Needs bin/oncelog (make build), java, mvn and python3.
# Environment: DURATION of each measurement (20s); WARMUP before the first one on each cluster (40s, for the JVM); PORT (30420; Kafka
# takes the next five too); KAFKA, the address of a cluster of tools/kafka/cluster.sh that runs already.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
kafka=
. "$here/../broker.sh"
trap 'stop_broker || true; test -z "$kafka" || "$here/../kafka/down.sh" $kafka; rm -rf "$scratch"' EXIT

# leader prints the leader of a topic's first partition, as soon as there is one.
leader() { # ADDRESS TOPIC
  for _ in $(seq 100); do
    "$oncelog" topic describe "$2" -b "$1" -o json 2>/dev/null | grep -m1 -oP '"leader": *\K[1-3]' && return
    sleep 0.2
  done
  echo "topic $2 has no leader" >&2
  return 1
}

# measure prints two rows of the table. It fails unless the records came from where the row says.
measure() { # NAME ADDRESS
  local racks=(a b c) topic=latency-$$ warmup=${WARMUP:-40s} id from rack
  "$oncelog" topic create "$topic" -p 1 -r 3 -b "$2" --timeout 1m >/dev/null
  id=$(leader "$2" "$topic")
  for from in follower leader; do
    rack=${racks[id - 1]}
    test $from = leader || rack=${racks[id % 3]}
    "$oncelog" bench e2e -b "$2" --topic "$topic" --rate 1000 --rack "$rack" --warmup "$warmup" --duration "${DURATION:-20s}" -o json |
      python3 -c '
import json, sys
name, source = sys.argv[1:]
report = json.load(sys.stdin)
latency, share = report["latency_ms"]["e2e"], report["from_followers"]
print("| %s | %s | %.2f | %.2f | %.1f %% |" % (name, source, latency["p50"], latency["p99"], 100 * share))
if abs(share - (source == "follower")) > 0.01:
    sys.exit("the records did not come from the " + source)' "$1" $from
    warmup=2s
  done
  "$oncelog" topic delete "$topic" -b "$2" >/dev/null
}

echo "| broker | read from | p50, ms | p99, ms | records from followers |"
echo "|---|---|---|---|---|"
BROKERS='' start_broker --brokers 3 --racks a,b,c --processes
measure oncelog "$B"
stop_broker
if test -z "${KAFKA:-}"; then
  kafka=$(KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xmx1G -Xms1G} "$here/../kafka/cluster.sh" "${PORT:-30420}" "$scratch/kafka")
  KAFKA=127.0.0.1:${PORT:-30420}
fi
measure "Apache Kafka" "$KAFKA"
