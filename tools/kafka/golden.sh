#!/bin/bash
# golden.sh record|compare|accept [STEPS]: Kafka's own tools against a fresh broker, step by step. "record" runs Apache Kafka and writes
# golden/kafka.txt; "compare" runs bin/oncelog and fails on each difference that golden/oncelog.txt does not explain; "accept" rewrites that file.
# golden.sh scripts: runs the commands of golden/scripts.txt with Kafka 4.4.0's tools against bin/oncelog, and rewrites their results in that file.
# TestScriptsAgreeWithKafkas in cmd/oncelog/e2e compares the image's scripts with them.
# Environment: PORT (30300; Kafka takes the next one too), RAW (keep the transcript in this file).
set -e
here=$(cd "$(dirname "$0")" && pwd); root=$here/../..; golden=$here/golden
mode=${1:?record, compare, accept or scripts}; steps=${2:-$golden/steps.txt}; PORT=${PORT:-30300}
test "$mode" != scripts || KAFKA_VERSION=${KAFKA_VERSION:-4.4.0}
. "$here/common.sh"
scratch=$(mktemp -d); pid=
# An authorizer lets kafka-acls work. Everybody is a super user, so it refuses nothing.
KAFKA_EXTRA="authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS"
trap 'test -z "$pid" || "$here/down.sh" "$pid"; rm -rf "$scratch"' EXIT
mkdir "$scratch/files"
if [ "$mode" = record ]; then
  pid=$(KAFKA_EXTRA=$KAFKA_EXTRA KAFKA_HEAP_OPTS=-Xmx400m timeout 120 "$here/up.sh" "$PORT" "$scratch/kafka")
  logs=$scratch/kafka/log
else
  logs=$scratch/log
  write_props 1 "$PORT" $((PORT + 1)) "$logs" "1@127.0.0.1:$((PORT + 1))" 1 1 "$scratch/server.properties" # the file that Kafka gets
  echo oncelog.first.producer.id=0 >>"$scratch/server.properties" # as in Kafka, because the steps name producer ids
  if [ "$mode" = scripts ]; then
    printf '%s\n' "listeners=PLAINTEXT://127.0.0.1:$PORT" "log.dirs=$logs" >"$scratch/server.properties" # as in the test
    cp "$golden/quick.properties" "$scratch/files"
    steps=$scratch/steps.txt
    sed -n 's/ ([0-9]*)$//; s/^\$ //p' "$golden/scripts.txt" >"$steps"
  fi
  timeout 900 "$root/bin/oncelog" serve -c "$scratch/server.properties" -o json >"$scratch/banner.json" 2>"$scratch/broker.log" & pid=$!
  for _ in $(seq 100); do test -s "$scratch/banner.json" && break; kill -0 "$pid" 2>/dev/null || { cat "$scratch/broker.log"; exit 1; }; sleep 0.1; done
fi
cp "$golden/Tools.java" "$scratch"
case $KAFKA_VERSION in
  3.* | 4.[0-3].*) ;;
  *) sed 's/utils\.Exit;/utils.internals.Exit;/' "$golden/Tools.java" >"$scratch/Tools.java" ;; # 4.4 has moved the class
esac
run=0; timeout 600 java -Xmx256m -XX:+UseSerialGC "$LOGCFG" -cp "$CP" "$scratch/Tools.java" "127.0.0.1:$PORT" "$logs" "$scratch/files" "$steps" "$scratch/raw.txt" || run=$?
test -z "$RAW" || cp "$scratch/raw.txt" "$RAW"
test "$run" = 0 || { echo "the steps stopped with $run; the broker said:"; tail -20 "$scratch/broker.log" "$scratch/kafka/out.log" 2>/dev/null; exit 1; }
sed -i.old -E '/^[12] [[:space:]]+at (java\.base\/|Tools\.lambda)/d' "$scratch/raw.txt" # these frames of a stack trace differ between JDKs
replace=(-replace "$scratch/files=<dir>" -replace "$logs=<log.dirs>" -replace "127.0.0.1:$PORT=<broker>")
cd "$root/tools"
if [ "$mode" = record ]; then
  go run ./kafka/golden "${replace[@]}" record "$scratch/raw.txt" "$golden/kafka.txt"
elif [ "$mode" = scripts ]; then
  grep -v '^2' "$scratch/raw.txt" >"$scratch/stdout.txt" # scripts do not read Java's log
  go run ./kafka/golden "${replace[@]}" record "$scratch/stdout.txt" "$golden/scripts.txt"
else
  go run ./kafka/golden "${replace[@]}" "$mode" "$scratch/raw.txt" "$golden/kafka.txt" "$golden/oncelog.txt" "$golden/README.md"
fi
