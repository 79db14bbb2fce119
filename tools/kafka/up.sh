#!/bin/bash
# up.sh PORT [DATADIR]: a single-node KRaft Kafka on loopback (controller on PORT+1); prints its pid when it answers.
# An existing DATADIR is started again as it is. Environment: see common.sh. Stop it with down.sh PID.
set -e
. "$(dirname "$0")/common.sh"
PORT=${1:?port}; CPORT=$((PORT+1)); DIR=${2:-$(mktemp -d)}
mkdir -p "$DIR"
write_props 1 "$PORT" $CPORT "$DIR/log" "1@127.0.0.1:$CPORT" 1 1 "$DIR/server.properties"
[ -f "$DIR/log/meta.properties" ] || format "$DIR/server.properties" "$DIR/format.log"
launch "$DIR"
wait_started $PID "$DIR" || { "$HERE/down.sh" $PID; exit 1; }
echo $PID
