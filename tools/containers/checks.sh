#!/bin/bash
# checks.sh: what a container with the broker must stand. Needs docker, the image $IMAGE and bin/oncelog (make build).
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/release/names
IMAGE=${IMAGE:-$image:8.0.0}
name=oncelog-checks-$$ scratch=$(mktemp -d) failures=0
trap 'docker rm -f -v "$name-1" "$name-2" >/dev/null 2>&1 || true; docker volume rm "$name" >/dev/null 2>&1 || true; rm -rf "$scratch"' EXIT

ok() { # NAME COMMAND...
  if "${@:2}" >"$scratch/out" 2>&1; then echo "ok   $1"; else echo "FAIL $1"; tail -20 "$scratch/out"; failures=$((failures + 1)); fi
}
port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
up() { # NUMBER PORT [FLAG...]: a container with another port of this machine than 9092
  docker run -d --name "$name-$1" -p "127.0.0.1:$2:9092" -e "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:$2" "${@:3}" "$IMAGE" >/dev/null
  for _ in $(seq 100); do docker logs "$name-$1" 2>&1 | grep -q 'Kafka Server started' && return; sleep 0.1; done
  docker logs "$name-$1"; return 1
}
down() { docker rm -f -v "$name-$1" >/dev/null; }
writes() { seq "$2" | bin/oncelog produce "$3" -b "localhost:$1" && test "$(stored "$1" "$3")" = "$2"; } # PORT COUNT TOPIC
stored() { bin/oncelog consume "$2" --exit-at-end -b "localhost:$1" | wc -l; }                             # PORT TOPIC

a=$(port) b=$(port)
ok "another port is mapped to 9092" up 1 "$a"
ok "a second container runs beside it" up 2 "$b"
ok "clients write to the first" writes "$a" 3 orders
ok "clients write to the second" writes "$b" 5 orders
ok "the health check passes" docker exec "$name-1" oncelog health
ok "nc -z succeeds for an open port" docker exec "$name-1" sh -c 'nc -z localhost 9092 && nc -zvw1 localhost 9092 && nc localhost 9092 -w 1 -z'
ok "nc -z fails for a closed port, and with an unknown option" docker exec "$name-1" sh -c '! nc -z localhost 9 && ! nc -zu localhost 9092'
ok "nc without -z exchanges data" docker exec "$name-1" sh -c 'printf "GET /readyz HTTP/1.0\r\n\r\n" | nc localhost 10092 | grep ^HTTP/'
# shellcheck disable=SC2016 # the container's shell expands these
wget_times_out() { # OPTION...: wget gets a response, and gives up on a silent server after a second
  timeout 10 docker exec "$name-1" bash -ec 'test "$(wget "$@" -O- http://localhost:10092/readyz)" = ok
    began=${EPOCHREALTIME/./}
    wget "$@" -O- http://localhost:8099/ && exit 1
    test $? = 1
    test $((${EPOCHREALTIME/./} - began)) -ge 1000000' wget "$@"
}
docker exec -d "$name-1" nc -ll -p 8099 -e sleep 30
for option in "-T 1" -T1 -qT1 "-qT 1" --timeout=1 "--timeout 1"; do
  # shellcheck disable=SC2086 # one or two words
  ok "wget $option succeeds, and fails if the server is silent" wget_times_out $option
done
ok "wget takes the value of another option for no timeout" docker exec "$name-1" wget -qU -Test --spider http://localhost:10092/readyz
ok "wget fails for a closed port, and with a timeout that is no number" docker exec "$name-1" \
  sh -c '! wget -T 1 http://localhost:9/ && ! wget -T soon --spider http://localhost:10092/readyz'
ok "a script with /usr/bin/env runs from /opt/kafka, as that of Testcontainers for Rust does" docker exec "$name-1" \
  sh -ec 'echo "#!/usr/bin/env bash" >/opt/kafka/start.sh; chmod +x /opt/kafka/start.sh; /opt/kafka/start.sh'
hinted() { # HINT COMMAND: the command fails with 127, and the container's log has the hint
  docker exec "$name-1" sh -c "$2 >/dev/null 2>&1"
  test $? = 127 || return 1
  for _ in $(seq 100); do docker logs "$name-1" 2>&1 | grep "$1" && return; sleep 0.1; done
  return 1
}
ok "the log names a missing command" hinted "has no kcat" "kcat -L"
ok "the log names a missing script that is called by its path" hinted "has no kafka-metadata-quorum" /opt/kafka/bin/kafka-metadata-quorum.sh
down 1; down 2

ok "the root file system is read-only" up 1 "$a" --read-only
ok "clients write to it" writes "$a" 3 orders
down 1

checks_time_out() { # each check waits for the advertised port, which is right only on the host
  up 1 "$a" -e KAFKA_LISTENERS=PLAINTEXT://:9092 --memory 64m --memory-swap 64m \
    --health-interval 100ms --health-timeout 2s --health-retries 8 --health-start-period 1ms \
    --health-cmd 'kafka-topics --bootstrap-server localhost:9092 --list >/dev/null 2>&1 || exit 1' || return 1
  for _ in $(seq 300); do test "$(docker inspect -f '{{.State.Health.Status}}' "$name-1")" = starting || break; sleep 0.1; done
  docker logs "$name-1" 2>&1 | grep KAFKA_ADVERTISED_LISTENERS &&
    test "$(docker inspect -f '{{.State.Health.Status}} {{.State.Running}}' "$name-1")" = "unhealthy true" &&
    test "$(docker exec "$name-1" ps -o comm | grep -c oncelog)" -le 4
}
ok "health checks that time out log their cause, and leave no processes" checks_time_out
down 1

under_load() { # 64 MB of memory, and four producers at full speed
  up 1 "$a" --memory 64m --memory-swap 64m &&
    bin/oncelog bench produce -b "localhost:$a" --producers 4 --duration 3s --timeout 10s --read-back | tee "$scratch/bench" && grep '^data ok' "$scratch/bench" &&
    test "$(docker inspect -f '{{.State.OOMKilled}} {{.State.Running}}' "$name-1")" = "false true"
}
ok "64 MB of memory are enough" under_load
down 1

stop_under_load() { # COMMAND: stops the container in the middle of a produce; sets took
  up 1 "$a" -v "$name:/var/lib/kafka/data"
  bin/oncelog topic create load -b "localhost:$a" >/dev/null
  seq 100000000 | bin/oncelog produce load -b "localhost:$a" --timeout 3s >"$scratch/acknowledged" 2>"$scratch/producer" &
  local producer=$! began
  for _ in $(seq 100); do test "$(wc -l <"$scratch/acknowledged")" -gt 10000 && break; sleep 0.1; done
  began=$(date +%s%N)
  "${@}" "$name-1" >/dev/null
  took=$((($(date +%s%N) - began) / 1000000))
  kill "$producer"; wait "$producer" || true # it would wait for its broker
  docker rm "$name-1" >/dev/null
}
nothing_lost() { # every acknowledged record is there again, in a new container with the old one's volume
  up 1 "$a" -v "$name:/var/lib/kafka/data" || return 1
  local acknowledged there
  acknowledged=$(grep -c '^load 0 ' "$scratch/acknowledged") there=$(stored "$a" load)
  echo "$acknowledged acknowledged, $there stored"
  test "$acknowledged" -gt 0 && test "$there" -ge "$acknowledged"
}
for how in "docker stop" "docker kill"; do
  # shellcheck disable=SC2086 # two words
  stop_under_load $how
  ok "$how under load took $took ms, less than 1 s" test "$took" -lt 1000
  ok "$how lost nothing, and the volume serves a new container" nothing_lost
  tail -1 "$scratch/out"
  down 1; docker volume rm "$name" >/dev/null
done

compose() { if docker compose version >/dev/null 2>&1; then docker compose "$@"; else docker-compose "$@"; fi; }
client() { # the client of the example ends the run; its exit code is that of the command
  compose -p "$name" -f examples/compose/compose.yaml up --exit-code-from client
}
cluster() {
  compose -p "$name" -f examples/compose/cluster.yaml up --wait || return 1
  local i
  for i in 9092 9093 9094; do
    writes "$i" 7 "orders-$i" || return 1
  done
}
ok "Compose: the example with a client" client
compose -p "$name" -f examples/compose/compose.yaml down -v >/dev/null 2>&1

# Files for the images of others keep their records through down and up.
service() { compose -p "$name" -f "$scratch/volume.yaml" "$@"; }
healthy() {
  service up -d || return 1
  for _ in $(seq 100); do service exec -T kafka oncelog health && return; sleep 0.1; done
  service logs; return 1
}
restarted() { # MOUNT [VARIABLE]: writes a record to a broker with a volume at this path, then removes the container and starts another
  printf '%s\n' "services: {kafka: {image: '$IMAGE', environment: [${2-}], volumes: ['records:$1']}}" 'volumes: {records: {}}' \
    >"$scratch/volume.yaml"
  service down -v && healthy && echo job-1 | service exec -T kafka oncelog produce jobs && service down && healthy
}
keeps_records() { # MOUNT [VARIABLE]
  restarted "$@" && test "$(service exec -T kafka oncelog consume jobs --exit-at-end --format '%v\n')" = job-1 &&
    ! service logs | grep 'is not used'
}
ok "Compose: Confluent's volume keeps the records through down and up" keeps_records /var/lib/kafka/data
ok "Compose: so does Bitnami's" keeps_records /bitnami/kafka
ok "Compose: also with its variable for the directory" keeps_records /bitnami KAFKA_CFG_LOG_DIRS=/bitnami/kafka/data
ok "Compose: so does Apache's, with its variable" keeps_records /tmp/kraft-combined-logs KAFKA_LOG_DIRS=/tmp/kraft-combined-logs
ok "Compose: and without that variable" keeps_records /tmp/kraft-combined-logs
service down -v >/dev/null 2>&1

# The examples of "Networks" in docs/guides/containers.md.
greet() { test "$(echo hello | bin/oncelog produce greetings -b "localhost:$1")" = "greetings 0 0"; } # PORT
read_greeting=(oncelog consume greetings --exit-at-end --format '%v\n' --timeout 3s -b)
both_sides() { # FILE PORT: the host writes to this port, and another container reads
  compose -p "$name" -f "$1" up --wait kafka && greet "$2" &&
    test "$(compose -p "$name" -f "$1" run --rm -T client "${read_greeting[@]}" kafka:9092)" = hello
}
for example in compose.yaml:9092 listeners.yaml:19092; do
  file=examples/compose/${example%:*}
  ok "Compose: the host and another container reach the broker of ${example%:*}" both_sides "$file" "${example#*:}"
  compose -p "$name" -f "$file" down -v >/dev/null 2>&1
done

from_host_network() { greet "$a" && test "$(docker run --rm --network host "$IMAGE" "${read_greeting[@]}" "localhost:$a")" = hello; }
from_own_network() { # exit code 3 means that no broker responds
  docker run --rm --add-host host.docker.internal:host-gateway "$IMAGE" "${read_greeting[@]}" "host.docker.internal:$a"
  test $? = 3
}
coproc dev { exec bin/oncelog dev --port "$a" --headless --until-eof -o json; } # ends with this script
ok "oncelog dev starts on the host" read -r -t 30 -u "${dev[0]}"
ok "a container with --network host reaches it" from_host_network
ok "a container with its own network does not" from_own_network

ok "Compose: three brokers, clients on this machine reach each" cluster
compose -p "$name" -f examples/compose/cluster.yaml down -v >/dev/null 2>&1
test "$failures" = 0 || { echo "$failures failed"; exit 1; }
