#!/bin/bash
# cluster.sh PORT [DATADIR]: three Kafka brokers on loopback, in the racks a, b and c, with the rack-aware replica selector.
# Brokers 1, 2 and 3 listen on PORT, PORT+1 and PORT+2, their controllers on the next three ports. It prints their pids when all
# have started; stop them with down.sh PID... An existing DATADIR is started again as it is.
# Environment: see common.sh. Here KAFKA_VERSION is 4.4.0 by default, and each broker has a heap of 512 MB.
set -e
KAFKA_VERSION=${KAFKA_VERSION:-4.4.0}
KAFKA_HEAP_OPTS=${KAFKA_HEAP_OPTS:--Xmx512m}
. "$(dirname "$0")/common.sh"
PORT=${1:?port}
DIR=${2:-$(mktemp -d)}
racks=(a b c)
voters=1@127.0.0.1:$((PORT + 3)),2@127.0.0.1:$((PORT + 4)),3@127.0.0.1:$((PORT + 5))
selector=org.apache.kafka.common.replica.RackAwareReplicaSelector
pids=()
trap '"$HERE/down.sh" "${pids[@]}"' EXIT # until all have started

for id in 1 2 3; do
  mkdir -p "$DIR/$id"
  KAFKA_EXTRA="broker.rack=${racks[id - 1]}\nreplica.selector.class=$selector\n${KAFKA_EXTRA:-}" \
    write_props $id $((PORT + id - 1)) $((PORT + id + 2)) "$DIR/$id/log" "$voters" 3 2 "$DIR/$id/server.properties"
  [ -f "$DIR/$id/log/meta.properties" ] || format "$DIR/$id/server.properties" "$DIR/$id/format.log"
done
for id in 1 2 3; do
  launch "$DIR/$id"
  pids+=("$PID")
done
for id in 1 2 3; do
  wait_started "${pids[id - 1]}" "$DIR/$id"
done
trap - EXIT
echo "${pids[@]}"
