#!/bin/bash
# Called by ../test.sh: installs the artifacts from dist/packages/maven, and runs the projects in tests/ with them, outside the checkout.
# With ALL=1, it also runs a sink, Quarkus, the oldest JUnit, and @EmbeddedKafka on the oldest and the newest Spring.
set -euo pipefail
: "${scratch:?}" "${examples:?}" "${root:?}" # ../test.sh sets them
cd "$(dirname "$0")"
. ./common.sh

# Versions of Spring Boot. Those before the oldest cannot read classes of Java 25. The usual one is the last with spring-kafka 3.3, which has
# brokers both with ZooKeeper and with KRaft.
oldest=3.4.4 usual=3.5.16 newest=4.2.1
oldest_junit=5.9.1 # the jars are compiled against it

install() {
  local artifact files
  rm -rf "$repository/io/github/oncelog"
  for artifact in oncelog-junit oncelog-spring; do
    files=$DIST/io/github/oncelog/$artifact/$VERSION/$artifact-$VERSION
    mvn install:install-file "-Dfile=$files.jar" "-DpomFile=$files.pom"
  done
}

# depend PROJECT PAGE TITLE: adds the dependency that a page shows to a project.
depend() {
  snippet xml "$3" "$2" >lines.xml
  # The page names the last release. The packages of a release, and of its candidates, must be those that it names.
  test "$VERSION" = 0.0.0-dev || grep -q "<version>${VERSION%%-*}</version>" lines.xml || {
    echo "docs/guides/$2 names another version than ${VERSION%%-*}: run make record-release" >&2
    return 1
  }
  sed -i.old "s|<version>.*</version>|<version>$VERSION</version>|" lines.xml
  sed -i.old -e "/the lines of docs.guides.$2/r lines.xml" "$1/pom.xml"
}

# example PACKAGE FILE [EXPRESSION]: copies an example into a Java package. The sed expression changes it.
example() (
  mkdir -p "plain/src/test/java/$1"
  cd "plain/src/test/java/$1"
  if test $# = 3; then variant "$2" "$3"; else cp "$examples/$2" .; fi
  sed -i.old "1s/^/package $1; /" "$2"
)

# billing PACKAGE [EXPRESSION]: writes the documented tests and their service into a Java package. The sed expression changes the service.
billing() (
  example "$1" Billing.java "${@:2}"
  cd "plain/src/test/java/$1"
  snippet java Java >BillingTest.java
  snippet java Java faults.md >LostResponseTest.java
  sed -i.old "1s/^/package $1; /" BillingTest.java LostResponseTest.java
)

# listener PACKAGE [EXPRESSION]: does the same for the test and the application of the Spring guide.
listener() (
  mkdir -p "boot/src/test/java/$1"
  cd "boot/src/test/java/$1"
  if test $# = 2; then variant BillingApplication.java "$2"; else cp "$examples/BillingApplication.java" .; fi
  snippet java 'Test a listener with a fault' spring.md >BillingTest.java
  sed -i.old "s/^package shop;/package $1;/" BillingApplication.java BillingTest.java
)

# run PROJECT [OPTION...]: runs the tests of a project, with variables that an application might have.
run() {
  KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://elsewhere.invalid:9093 KAFKA_LOG_DIR=$scratch/application KAFKA_COMPRESSION_TYPE=none \
    KAFKA_MESSAGE_MAX_BYTES=654321 KAFKA_LOG_RETENTION_HOURS=100 \
    mvn test -DfailIfNoTests -Dmaven.test.redirectTestOutputToFile=true -Dsurefire.timeout=900 -DargLine="$quick" -f "$@" &&
    echo "ok   $*"
}

cp -r tests "$scratch/tests"
cd "$scratch/tests"
sed -i.old "s/0-SNAPSHOT/$VERSION/" ./*/pom.xml
install
depend plain testing.md Java
for project in boot embedded; do
  depend $project spring.md 'Add the dependency'
  cp plain/src/test/java/orders/Run.java $project/src/test/java/orders
done
cp plain/src/test/java/orders/Clients.java embedded/src/test/java/orders

cp "$examples/shop.jsonl" plain
cp "$root/tools/packages/runners/maven/Cases.java" plain/src/test/java/orders
mutual_tls plain
example orders AgainTest.java
example orders EachFaultTest.java 's/@Oncelog/&(flags = "--set=oncelog.idle.quiet.ms=100")/'
for file in EachFaultTest.java SinkTest.java; do
  [[ $(<"${guides:?}/service-tests.md") == *"$(<"$examples/$file")"* ]] || { echo "service-tests.md does not show $file" >&2 && exit 1; }
done
for package in sink early; do example $package SinkTest.java; done
example sink Sink.java
example early Sink.java 's/for \(var order : batch\) \{/& orders.commitSync();/'
for name in first_steps two_kills; do
  copied $name java 'var text = new org.apache.kafka.common.serialization.StringSerializer(); try (var producer = '\
'new org.apache.kafka.clients.producer.KafkaProducer<>(java.util.Map.of("bootstrap.servers", kafka.bootstrap()), text, text)) '\
'{ producer.send(new org.apache.kafka.clients.producer.ProducerRecord<>("orders", "a")).get(); }' |
    sed "1s/^/package orders; /; s/CopiedTest/Copied_${name}_Test/" >plain/src/test/java/orders/Copied_${name}_Test.java
done
billing orders
# This one bills all orders, and then all again, as a service does that is restarted before it commits.
billing duplicates 's/for \(var order : (orders.poll.*)\) \{/var all = \1; for (var twice : List.of(all, all)) for (var order : twice) {/'
billing loses 's/producer.send/if (!order.key().equals("ben")) &/'
billing retries 's/("enable.idempotence"), true/\1, false/'
billing misspelled
sed -i.old 's/topic=receipts/topic=reciepts/' plain/src/test/java/misspelled/LostResponseTest.java

mistake="s/template.send.*/$(snippet java 'See it fail' spring.md)/"
listener shop
listener separate "$mistake"
listener unnoticed "$mistake"
sed -i.old '/kafka.fault/d' boot/src/test/java/unnoticed/BillingTest.java

run plain
(cd plain && "$root/tools/packages/runners/test.sh" maven)
killed mvn surefire:test -f plain -Dtest=Waits
deadline=$((SECONDS + 60))
while read -r process; do
  until gone "$process"; do
    test $SECONDS -lt $deadline || { echo "process $process of the service has outlasted its killed test" >&2 && exit 1; }
    sleep 0.05
  done
done <"$PID_FILE.service"

# The jar has no program for this processor, so the documented test needs the one in PATH.
from_path() { PATH=$1:$PATH mvn surefire:test -f plain -Dtest=orders.BillingTest -DargLine="$quick -Dos.arch=riscv64"; }
own=$BINARIES/$(go env GOOS)-$(go env GOARCH)
if [[ $("$own/oncelog" version) == *-snapshot.* ]]; then # make release without a tag gives the programs another version than the packages
  fails "$own/oncelog has version" from_path "$own"
else
  from_path "$own"
fi

run boot
run embedded -Dboot.version=$usual
if test -n "${ALL-}"; then
  run plain -Dtest=sink.SinkTest
  fails "ONCELOG_FAULT='crash after commit orders'" run plain -Dtest=early.SinkTest
  ONCELOG_FAULT='crash after write receipts' run plain -Dtest=EachFaultTest -Dsurefire.useSystemClassLoader=false
  grep -q 'the service has passed 1 fault in 4 rounds' plain/target/surefire-reports/orders.EachFaultTest-output.txt
  rm -r plain/target plain/src/test/java/orders/ParameterizedClassTest.java # the oldest JUnit has no such classes
  run plain -Djunit.version=$oldest_junit
  run embedded -Dboot.version=$oldest
  run embedded -Dboot.version=$newest
  run quarkus
  fails 'give all Quarkus tests the same flags' run quarkus -Dtest=QuarkusAppTest,WithOtherFlags
fi
