#!/bin/bash
# Called by ../build.sh: deploys the jar with the programs into the Maven repository dist/packages/maven. Projects then use it: one with Kafka's
# client alone and the lines of docs/testing.md, one with Spring and one with Quarkus.
set -euo pipefail
: "${scratch:?}" "${examples:?}" # ../build.sh sets them
cd "$(dirname "$0")"
local=$CACHE/m2
mvn() { command mvn -B -ntp -DfailIfNoTests -Dmaven.test.redirectTestOutputToFile=true -Dmaven.repo.local="$local" -Dstyle.color=never "$@"; }

cp -r . "$scratch/maven"
cd "$scratch/maven"
sed -i.old "s/0-SNAPSHOT/$VERSION/" pom.xml ./*/pom.xml
mvn -q deploy -DskipTests -DaltDeploymentRepository="dist::default::file://$DIST"

files=$DIST/io/github/oncelog/oncelog-junit/$VERSION/oncelog-junit-$VERSION
install=(install:install-file "-Dfile=$files.jar" "-DpomFile=$files.pom")
echo "mvn ${install[*]}" >"$scratch/install"
rm -rf "$local/io/github/oncelog"
mvn -q "${install[@]}"

# The page names the last release. The packages of a release must be those that it names.
snippet xml Java >lines.xml
test "$VERSION" = 0.0.0-dev || grep -q "<version>$VERSION</version>" lines.xml || {
  echo "docs/testing.md names another version than $VERSION: run make record-release" >&2
  exit 1
}
sed -i.old "s|<version>.*</version>|<version>$VERSION</version>|" lines.xml
sed -i.old -e '/the lines of docs.testing.md/r lines.xml' plain/pom.xml
{ echo 'package orders;'; snippet java Java; } >plain/src/test/java/orders/BillingTest.java
for class in Billing AgainTest; do
  { echo 'package orders;'; cat "$examples/$class.java"; } >"plain/src/test/java/orders/$class.java"
done
cp "$examples/shop.jsonl" plain
for project in plain spring quarkus; do
  mvn -q test -f $project
  echo "ok   $project"
done
killed mvn -q test -f plain -Dtest=Waits
