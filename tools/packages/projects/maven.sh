#!/bin/bash
# Called by ../test.sh after ../maven/test.sh, which installs the artifacts: runs the tests of examples/projects/spring-billing outside the
# checkout, with the correct service and with a faulty one.
set -euo pipefail
: "${scratch:?}" "${root:?}" # ../test.sh sets them
cd "$(dirname "$0")"
. ./checks.sh
. ../maven/common.sh
export examples=$root/examples/projects/spring-billing # for variant

# In the order of their names, two tests have left records before the one with the fault.
run() {
  mvn test -DfailIfNoTests -Dsurefire.timeout=600 -DargLine="$quick" -Doncelog.version="$VERSION" \
    "-Djunit.jupiter.testmethod.order.default=org.junit.jupiter.api.MethodOrderer\$MethodName" "$@"
}

mkdir "$scratch/project"
cp -R "$examples"/{pom.xml,src} "$scratch/project"
cd "$scratch/project"
run -Dtest=BillingTest >run.log 2>&1 || {
  grep -v '^[[:space:]]*at ' run.log | tail -100 >&2
  exit 1
}
grep -q 'Tests run: 6, Failures: 0, Errors: 0, Skipped: 0' target/surefire-reports/shop.BillingTest.txt
spring_undisturbed run.log
notices spring_undisturbed run.log 'Successfully joined group with generation 2' 'Fetch position 3 is out of range for partition orders-0' \
  '2026-01-01T00:00:00.000Z  WARN 1 --- [main] org.apache.kafka.clients.NetworkClient : UNKNOWN_TOPIC_OR_PARTITION' \
  '2026-01-01T00:00:00.000Z ERROR 1 --- [main] o.a.k.c.producer.internals.Sender : INVALID_PRODUCER_ID_MAPPING'

# This listener commits the invoice in a transaction of its own.
variant src/main/java/shop/OrderListener.java 's/template\.(send.*);/template.executeInTransaction(t -> t.\1);/'
fails 'Tests run: 3, Failures: 1, Errors: 0' run '-Dtest=BillingTest#bills*'
blames_the_service 'topic invoices +2 records' # and none of the earlier tests
grep -q 'BillingTest.billsOnceIfTheTransactionFails.* FAILURE' faulty.log
echo "ok   examples/projects/spring-billing"
