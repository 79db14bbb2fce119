#!/bin/bash
# works.sh: runs `oncelog dev` and `oncelog try` with the program in the PATH, in an empty folder: three records are written and read, and
# a program of two commands is tried against four failures.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
oncelog version
mkfifo stop ready
oncelog dev --until-eof --port 0 --console-port 0 -o json <stop >ready 2>broker.log &
exec 3>stop 4<ready
read -r banner <&4 || { cat broker.log >&2; exit 1; }
address=${banner##*'"bootstrap":"'}
address=${address%%'"'*}
seq 3 | oncelog produce orders -b "$address"
test "$(oncelog consume orders --exit-at-end -b "$address" | wc -l)" -eq 3
exec 3>&-
wait $! # the broker ends without an error

cat >billing.sh <<'PROGRAM'
oncelog consume orders --group billing --format '%k paid\n' -b "$KAFKA_BOOTSTRAP_SERVERS" |
  oncelog produce receipts -b "$KAFKA_BOOTSTRAP_SERVERS"
PROGRAM
code=0
oncelog try --input orders --runs 4 -- sh billing.sh | tee verdict.txt || code=$?
test $code -eq 1 || test $code -eq 4 # it can lose records, but four runs may not show that
grep -q 'The verdict counts' verdict.txt
