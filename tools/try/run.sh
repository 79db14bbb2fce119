#!/bin/bash
# run.sh [FLAG...]: has oncelog try judge the programs of samples.txt. The flags are those of samples_test.go and of go test:
# run.sh -run TestSamples/acks-0 tries one sample. Needs bin/oncelog (make build), go, python3, node, npm, java, javac, mvn and sqlite3.
set -euo pipefail
cd "$(dirname "$0")"
for program in go python3 node npm java javac mvn sqlite3; do
  command -v $program >/dev/null || { echo "$program is missing" >&2; exit 1; }
done
. ../interop/jvm.sh
export CACHE=$JVM_CACHE
../interop/install go python js
ln -sf "$(../interop/install-version go franz-go 1.20.6 deadlines)" "$CACHE/bin/deadlines-1.20.6"
jvm_build jvm 4.4.0
export CLASSPATH=$CP NODE_PATH=$CACHE/js/node_modules PATH=$CACHE/python/bin:$CACHE/bin:$PATH
export JDK_JAVA_OPTIONS="${JVM_OPTS[*]} -XX:TieredStopAtLevel=1" # its programs are short
go test -count=1 -timeout 3h -v . -clients "$@"
