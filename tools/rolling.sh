#!/bin/bash
# rolling.sh OLD: three brokers of an earlier release's program OLD are replaced by today's one after another, and back, while clients work; all that those were told is judged.
# The oldest release that supports this is 27454560.
# Environment: PORT (27090); the six ports above it must be free. SECURITY (PLAINTEXT), SSL or SASL_SSL: how brokers connect to each other.
# SECURITY is that of the controller listener, and BETWEEN (PLAINTEXT) that of inter.broker.listener.name. CLIENT_AUTH (none): the controller listener's
# ssl.client.auth. Needs bin/oncelog (make build), and openssl for SSL.
set -euo pipefail
old=$(realpath "${1:?name the program of an earlier release: make rolling OLD=/path/to/oncelog}"); cd "$(dirname "$0")/.."
new=$PWD/bin/oncelog port=${PORT:-27090} scratch=$(mktemp -d); pids=()
trap 'test ${#pids[@]} = 0 || kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$scratch"' EXIT
at() { echo "127.0.0.1:$((port + $1))"; }

# The properties of a broker, NODE, beside those that it gets as arguments.
properties() {
  cat <<END
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:${SECURITY:-PLAINTEXT},BETWEEN:${BETWEEN:-PLAINTEXT}
inter.broker.listener.name=BETWEEN
listener.name.controller.ssl.client.auth=${CLIENT_AUTH:-none}
listener.name.between.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="other";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:broker;User:CN=broker1;User:CN=broker2;User:CN=broker3
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="secret";
ssl.keystore.type=PEM
ssl.keystore.location=$scratch/$1.pem
ssl.truststore.type=PEM
ssl.truststore.location=$scratch/ca.pem
END
}
certificate() { # FILE NAME [OPTION...]
  openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj "/CN=$2" -keyout "$scratch/$1.key" -out "$scratch/$1.pem" "${@:3}" 2>/dev/null
}
if [[ ${SECURITY:-}${BETWEEN:-} = *SSL* ]]; then certificate ca ca; fi
for node in 1 2 3; do
  properties $node >"$scratch/$node.properties"
  if [[ ${SECURITY:-}${BETWEEN:-} = *SSL* ]]; then
    certificate $node "broker$node" -CA "$scratch/ca.pem" -CAkey "$scratch/ca.key" -addext basicConstraints=critical,CA:false -addext subjectAltName=IP:127.0.0.1
    cat "$scratch/$node.key" >>"$scratch/$node.pem"
  fi
done

start() { # NODE PROGRAM
  "$2" serve -o json -c "$scratch/$1.properties" --set "node.id=$1" --set cluster.id=rolling --set "log.dirs=$scratch/$1" \
    --set "listeners=PLAINTEXT://$(at "$1"),CONTROLLER://$(at $(($1 + 3)))" --set controller.listener.names=CONTROLLER \
    --set "controller.quorum.voters=1@$(at 4),2@$(at 5),3@$(at 6)" --set default.replication.factor=3 --set min.insync.replicas=2 \
    --set offsets.topic.replication.factor=3 --set transaction.state.log.replication.factor=3 \
    --set offsets.topic.num.partitions=5 --set transaction.state.log.num.partitions=5 >"$scratch/$1.out" 2>>"$scratch/log" & pids[$1]=$!
}
serves() { # NODE: waits for the line that it prints then
  for _ in $(seq 300); do test -s "$scratch/$1.out" && return; kill -0 "${pids[$1]}"; sleep 0.1; done
  echo "broker $1 does not serve:" >&2; tail "$scratch/log" >&2; exit 1
}

for node in 1 2 3; do start $node "$old"; done
for node in 1 2 3; do serves $node; done
"$new" verify run -b "$(at 1),$(at 2),$(at 3)" --duration 50s & pids[0]=$!
for program in "$new" "$old"; do
  for node in 1 2 3; do
    sleep 5 # of load on this mix of programs
    kill "${pids[$node]}"; wait "${pids[$node]}"
    rm "$scratch/$node.out"; start $node "$program"; serves $node
    echo "broker $node runs $program"
  done
  cat "$scratch"/?/oncelog.json
done
wait "${pids[0]}"; unset 'pids[0]'
