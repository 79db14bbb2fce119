#!/bin/bash
# run.sh [FLAG...]: compares the Avro code of the schema registry with Apache Avro's Java library. The flags are those of go test,
# and -schemas N. Needs go, javac and mvn. The test is in internal/schema/avro/apache_test.go.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/interop/jvm.sh
jvm_build tools/avro compare
exec go test -count=1 -run '^TestApacheAvro$' -v ./internal/schema/avro -classpath "$CP" "$@"
