#!/bin/bash
# refused.sh: what clients say of a record that the broker refuses, and of the batch behind it: its own words, in librdkafka and Java.
# franz-go drops them; the wire and oncelog why have them. Needs bin/oncelog (make build), python3, javac and mvn.
set -euo pipefail
cd "$(dirname "$0")/.."
O=bin/oncelog
export CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-interop
scratch=$(mktemp -d); servers=()
trap 'test ${#servers[@]} = 0 || kill "${servers[@]}" 2>/dev/null; wait; rm -rf "$scratch"' EXIT
said() { sed -nE "s/.*\"$1\": *\"([^\"]*)\".*/\1/p" "$scratch/banner"; }
failures=0
has() { # NAME PATTERN FILE
  if grep -qE -- "$2" "$3"; then echo "ok   $1"; grep -hE -m1 -- "$2" "$3" | cut -c1-400 | sed 's/^/       /'; else echo "FAIL $1: no line matches $2 in"; head -5 "$3"; failures=$((failures + 1)); fi
}

tools/interop/install python
. tools/interop/jvm.sh
jvm_build tools/interop/java 4.4.0
$O dev --port 0 --console-port 0 --log-dirs "$scratch/data" -o json >"$scratch/banner" 2>"$scratch/broker.log" & servers+=($!)
for _ in $(seq 100); do test -s "$scratch/banner" && break; kill -0 "${servers[0]}"; sleep 0.1; done
B=$(said bootstrap) console=$(said console)
$O topic create orders --partitions 1 --config max.message.bytes=1000 -b "$B" >/dev/null

timeout 60 "$CACHE/python/bin/python" tools/interop/python/refused.py "$B" orders >"$scratch/librdkafka"
has "librdkafka: rd_kafka_message_produce_errstr" $'^large\tMSG_SIZE_TOO_LARGE\tbatch of [0-9]+ bytes, limit 1000$' "$scratch/librdkafka"
for _ in $(seq 20); do # until the batch behind is sent before the answer comes
  timeout 60 java "${JVM_OPTS[@]}" -cp "$CP" Refused "$B" orders >"$scratch/java" 2>&1
  ! grep -q OUT_OF_ORDER "$scratch/java" || break
done
has "Java: the exception" $'^large\tRecordTooLargeException\tbatch of [0-9]+ bytes, limit 1000$' "$scratch/java"
has "Java: the log, of the batch behind" 'OUT_OF_ORDER_SEQUENCE_NUMBER. Error Message: producer [0-9]+ epoch 0: sequence number is 2, but must be 1; missing: 1' "$scratch/java"

$O monitor --upstream "$B" --listen 127.0.0.1:0 --api Produce -o json >"$scratch/wire" 2>"$scratch/monitor" & servers+=($!)
for _ in $(seq 100); do grep -q 'clients begin at' "$scratch/monitor" && break; kill -0 "${servers[1]}"; sleep 0.1; done
head -c 2000 /dev/zero | tr '\0' x | $O produce orders -b "$(sed -n 's/^clients begin at //p' "$scratch/monitor")" 2>"$scratch/franz" || true
has "franz-go: the code alone" 'MESSAGE_TOO_LARGE: The request included a message larger' "$scratch/franz"
for _ in $(seq 50); do grep -q ErrorMessage "$scratch/wire" && break; sleep 0.1; done
grep -oE '"ErrorMessage":"[^"]*"' "$scratch/wire" >"$scratch/message" || true
has "the wire: its answer" 'batch of [0-9]+ bytes, limit 1000' "$scratch/message"

$O why --console "${console#http://}" -b "$B" -n 100 >"$scratch/why" || test $? = 4 # a gap elsewhere does not matter
has "oncelog why: franz-go's record" 'reason +batch of [0-9]+ bytes, limit 1000' "$scratch/why"
has "oncelog why: the batch that Java's lacks" 'the missing batch, sequence 1 by Produce of producer-1 .*, was rejected: MESSAGE_TOO_LARGE' "$scratch/why"
test "$failures" = 0 || { echo "$failures failed; the broker said:"; tail -20 "$scratch/broker.log"; exit 1; }
