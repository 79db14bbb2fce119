#!/bin/bash
# matrix.sh [FOLDER]: the conformance suite against oncelog (one node and three), Apache Kafka, kfake and librdkafka's mock cluster, one
# after the other. It writes docs/results/conformance-matrix.md and .tsv. Needs bin/oncelog (make build), java, mvn, go and python3; the
# reports stay in FOLDER. Environment: PORT (30400; Kafka takes the next five too), KAFKAS ("version transaction.version"; several with
# commas between), RESUME (1: keep the reports in FOLDER that are complete, and test only the other targets).
set -eu
here=$(cd "$(dirname "$0")" && pwd); root=$here/..; oncelog=$root/bin/oncelog
PORT=${PORT:-30400}; KAFKAS=${KAFKAS-4.4.0 2,4.3.1 2,4.3.1 1,3.9.2 2}
out=$(mkdir -p "${1:-$root/out/matrix}" && cd "${1:-$root/out/matrix}" && pwd); scratch=$(mktemp -d)
. "$here/broker.sh"
trap 'stop_broker || true; stop_kafka; rm -rf "$scratch"' EXIT
columns=()
stop_kafka() {
  local pids
  read -ra pids <<<"$(cat "$scratch/kafka.pids" 2>/dev/null)"
  test ${#pids[@]} = 0 || "$here/kafka/down.sh" "${pids[@]}"
  rm -rf "$scratch/kafka.pids" "$scratch/kafka"
}
test -n "${RESUME:-}" || rm -f "$out"/*.done
pending() { # NAME FILE: adds the column of a target, and succeeds if the target must still be tested
  name=$1 report=$out/$2
  columns+=("$name=$report.json")
  test ! -e "$report.done"
}
judge() { # ADDRESS [FLAG...]: tests the target of the last column; a broker that fails rules has a column, too
  local code=0
  rm -f "$report.json"
  "$oncelog" conformance run --destructive --timeout 5m --traces "$out/traces" --json "$report.json" --html "$report.html" \
    -b "$@" >"$report.txt" || code=$?
  if test $code -gt 1 || test ! -s "$report.json" || grep -q '"not_run"' "$report.json"; then
    echo "$name: incomplete, exit $code"; tail -5 "$report.txt"; exit 1
  fi
  echo "$name: $(tail -1 "$report.txt")"
  touch "$report.done"
}
warm_up() { # ADDRESS [FLAG...]: Kafka creates its coordinators' topics, which takes a busy machine longer than a case waits
  "$oncelog" conformance run -b "$@" --parallel 1 --traces "" txn/flow group/offset/1 share/join/1 >"$out/warm-up.txt" || true
}
judge_kafka() { # SCRIPT: tests the Kafka that this script of tools/kafka starts
  local start="'$here/kafka/$1' $PORT '$scratch/kafka' >'$scratch/kafka.pids'"
  sh -c "$start"
  warm_up "127.0.0.1:$PORT"
  judge "127.0.0.1:$PORT" --restart "kill -9 \$(cat '$scratch/kafka.pids') && sleep 1 && $start"
  stop_kafka
}
for brokers in 1 3; do
  pending "oncelog, $brokers broker$(test $brokers = 1 || echo s)" "oncelog-$brokers" || continue
  flags=(--brokers "$brokers")
  test $brokers = 1 || flags+=(--racks "a,b,c")
  judge "127.0.0.1:$PORT" --restart "kill -9 \$(cat '$scratch/pid')" \
    --start "'$oncelog' dev --headless --port $PORT --log-dirs '$scratch/data' ${flags[*]} & echo \$! >'$scratch/pid'"
  rm -rf "$scratch/data"
done
if pending "oncelog, with a login" oncelog-login; then
  BROKERS='' start_broker --user admin:secret --acl --set connections.max.reauth.ms=3600000
  judge "$B" --command-config "$scratch/data/client.properties"
  stop_broker; rm -rf "$scratch/data"; B=
fi
while read -r version level; do
  test -n "$version" || continue
  features=; case $version in 3.*) level= ;; *) features=transaction.version=$level ;; esac
  pending "Apache Kafka $version${level:+, transaction.version $level}" "kafka-$version${level:+-tv$level}" || continue
  KAFKA_VERSION=$version KAFKA_FEATURES=$features KAFKA_HEAP_OPTS="${KAFKA_HEAP_OPTS:--Xmx400m}" judge_kafka up.sh
done < <(tr ',' '\n' <<<"$KAFKAS")
if test -n "$KAFKAS" && pending "Apache Kafka 4.4.0, 3 brokers" kafka-cluster; then
  KAFKA_VERSION=4.4.0 judge_kafka cluster.sh
fi
if test -n "$KAFKAS" && pending "Apache Kafka 4.3.1, with a login" kafka-login; then
  export -f warm_up judge; export oncelog out name report
  # shellcheck disable=SC2016 # guarded.sh sets these variables
  PORT=$PORT "$here/kafka/guarded.sh" bash -ec 'for step in warm_up judge; do $step "$KAFKA" --command-config "$KAFKA_CLIENT"; done'
fi
if pending kfake kfake; then
  kfake=$("$here/kfake.sh" "$scratch/kfake")
  go version -m "$kfake" | awk '$2 ~ /kfake$/ { print $3 }' >"$out/kfake.version"
  judge "127.0.0.1:$PORT" --parallel 1 --timeout 1m --restart "kill -9 \$(cat '$scratch/pid')" \
    --start "'$kfake' 127.0.0.1:$PORT '$scratch/kfake-data' & echo \$! >'$scratch/pid'"
fi
export CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-interop
if pending "librdkafka's mock cluster" librdkafka-mock; then
  "$here/interop/install" python
  judge "127.0.0.1:$PORT" --parallel 1 --timeout 10s --start "exec '$CACHE/python/bin/python' '$here/interop/python/mock_cluster.py' 127.0.0.1:$PORT 2>/dev/null"
fi
kfake_version=$(cat "$out/kfake.version")
"$oncelog" conformance matrix "${columns[@]}" >"$scratch/tables.md"
go run -C "$here" ./matrix "$scratch/cases.tsv" <"$scratch/tables.md" >"$scratch/totals.md"
cp "$scratch/cases.tsv" "$root/docs/results/conformance-matrix.tsv"
cat >"$root/docs/results/conformance-matrix.md" <<PAGE
# Conformance results

Each case of the conformance suite checks one of Kafka's rules. The table counts the verdicts of each broker, and [conformance-matrix.tsv](conformance-matrix.tsv) has the rule, the level and the verdicts of every case.

$(cat "$scratch/totals.md")

- *Differs*: the broker differs from Kafka in a rule whose [level](../reference/conformance.md#levels) allows that.
- *Not offered*: the broker lacks what the rule needs: a version, a feature, a login, a number of brokers, or racks. That includes \`txn/overflow\` and \`endurance\` if they ran out of time, and \`compaction\` if it did not compact in time.
- *Setup fails*: the broker failed before the case reached its rule.

**Another broker, such as Redpanda or a hosted service?** We have not tested one yet. To see whether yours keeps the rules, [run the same cases against it](../guides/check-a-broker.md). This takes a few minutes at most, and deletes the topics and groups that it creates.

## Method

\`make matrix\` writes this page and the TSV file. It tests one target after the other with \`--destructive\`, and runs four cases concurrently. Clusters of three brokers have three racks and the rack-aware replica selector.
kfake ($kfake_version) and librdkafka's mock cluster get one case at a time, because some cases make them stop. A case may take five minutes, but only one minute on kfake, and 10 s on the mock cluster.
The mock cluster supports only a few requests, and accepts any sequence number.
For \`crash\`, all brokers of a target get SIGKILL. kfake has a data directory. The mock cluster and the targets with a login are not crashed, so their rows count fewer cases.
PAGE
