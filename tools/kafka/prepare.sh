#!/bin/bash
# prepare.sh PORT CONTROLLER_PORT DIR: formats DIR for a single-node Kafka on loopback, and prints the command that starts it, one
# argument a line. Unlike up.sh, it lets the caller time the start and own the process. Environment: see common.sh.
set -e
. "$(dirname "$0")/common.sh"
DIR=${3:?usage: prepare.sh PORT CONTROLLER_PORT DIR}
write_props 1 "$1" "$2" "$DIR/log" "1@127.0.0.1:$2" 1 1 "$DIR/server.properties"
format "$DIR/server.properties" "$DIR/format.log"
server_command "$DIR"
printf '%s\n' "${SERVER[@]}"
