#!/bin/bash
# node.sh PROGRAM DIR ID PORT REPLICAS MINISR: runs broker ID of three in the foreground, with its files in DIR/ID. PROGRAM is "kafka" or
# the path of oncelog; both get the same server.properties. The cluster listens on PORT and the next five. Cluster.java calls this script.
set -euo pipefail
program=$1 dir=$2/$3 id=$3 port=$4 replicas=$5 min_isr=$6
. "$(dirname "$0")/../kafka/common.sh"
KAFKA_CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk
KAFKA_AUTO_CREATE=false
KAFKA_EXTRA="cluster.id=$KAFKA_CLUSTER_ID
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
auto.leader.rebalance.enable=false
log.cleaner.dedupe.buffer.size=4194304
initial.broker.registration.timeout.ms=600000"
voters=1@127.0.0.1:$((port + 3)),2@127.0.0.1:$((port + 4)),3@127.0.0.1:$((port + 5))
disk=first
test ! -d "$dir" || disk=second
mkdir -p "$dir"
write_props "$id" $((port + id - 1)) $((port + id + 2)) "$dir/log" "$voters" "$replicas" "$min_isr" "$dir/server.properties"
test "$program" = kafka || exec "$program" serve -c "$dir/server.properties"

# Formatting takes a JVM, so the clusters copy each other's formatted directories. A second disk has another directory id than the first.
formatted=$2/../formatted-$id-$disk
test -d "$dir/log" || (
  flock 9
  if test -d "$formatted"; then
    cp -r "$formatted" "$dir/log"
  else
    format "$dir/server.properties" "$dir/format.log"
    cp -r "$dir/log" "$formatted"
  fi
) 9>"$formatted.lock"
exec java -Xmx384m "$SRVLOG" -cp "$CP" kafka.Kafka "$dir/server.properties"
